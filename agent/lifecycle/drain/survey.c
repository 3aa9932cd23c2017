#include "agent/lifecycle/drain/survey.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <sys/param.h>

enum { SYSTEM_CRITICAL_PRIORITY = 2000000000 };
enum { BACK_OFF_MAX_S = 300, BACK_OFF_RESTARTS = 6 }; /* the kubelet doubles it from 10 s */
#define CONTAINER_FIELDS                                                                                     \
        "containerStatuses{restartCount lastState{terminated{startedAt finishedAt}} state{running "          \
        "waiting{message} terminated{startedAt finishedAt}}}"

struct visitor {
        union {
                survey_pod_fn pod;
                survey_node_fn node;
                survey_volume_fn volume;
        };
        void *userdata;
        const struct waiting *limit;
        bool timed_out;
};

static bool condition_is(const json_t *object, const char *type, const char *status) {
        return !strcmp(json_text(kube_condition(object, type), "status"), status);
}

static bool phase_is(const json_t *object, const char *phase) {
        return !strcmp(json_text(json_object_get(object, "status"), "phase"), phase);
}

/* ---- pods ---- */

static const json_t *controller_of(const json_t *pod) {
        const json_t *owner;
        size_t i;

        json_array_foreach(json_at(pod, "metadata", "ownerReferences"), i, owner) {
                if (json_flag(owner, "controller"))
                        return owner;
        }
        return NULL;
}

static enum survey_role role_of(const json_t *pod) {
        const char *kind = json_text(controller_of(pod), "kind");

        if (phase_is(pod, "Succeeded") || phase_is(pod, "Failed"))
                return SURVEY_POD_FINISHED;
        if (kube_is_mirror_pod(pod))
                return SURVEY_POD_STATIC;
        if (!*kind)
                return SURVEY_POD_BARE;
        if (!strcmp(kind, "DaemonSet"))
                return SURVEY_POD_DAEMON;
        return !strcmp(kind, "Job") ? SURVEY_POD_JOB : SURVEY_POD_REPLICA;
}

static struct survey_application application_of(const struct survey_pod *pod) {
        const json_t *owner = kube_is_mirror_pod(pod->object) ? NULL : controller_of(pod->object);
        const char *hash = json_text(pod->labels, "pod-template-hash");
        struct survey_application a = { 0 };
        char *suffix;

        text_append(a.namespace, sizeof a.namespace, "%s", pod->ref.namespace);
        text_append(a.kind, sizeof a.kind, "%s", owner ? json_text(owner, "kind") : "Pod");
        text_append(a.name, sizeof a.name, "%s", owner ? json_text(owner, "name") : pod->ref.name);
        /* A Deployment names its ReplicaSets NAME-HASH, so they need not be read. */
        suffix = strrchr(a.name, '-');
        if (!strcmp(a.kind, "ReplicaSet") && suffix && !strcmp(suffix + 1, hash)) {
                memset(suffix, 0, strlen(suffix));
                snprintf(a.kind, sizeof a.kind, "Deployment");
        }
        return a;
}

const char *survey_application_text(const struct survey_application *a,
                                    char out[SURVEY_APPLICATION_TEXT_SIZE]) {
        snprintf(out, SURVEY_APPLICATION_TEXT_SIZE, "%s %s/%s", a->kind, a->namespace, a->name);
        return out;
}

static time_t transition_of(const json_t *pod, const char *type) {
        return time_text_seconds(json_text(kube_condition(pod, type), "lastTransitionTime"));
}

/* A pod stays unready when its lost node returns, but its containers and its sandbox start again. */
static time_t last_change(const struct survey_pod *pod) {
        time_t changed = transition_of(pod->object, "Ready");

        if (!changed)
                changed = MAX(pod->created, transition_of(pod->object, "PodScheduled"));
        changed = MAX(changed, transition_of(pod->object, "ContainersReady"));
        changed = MAX(changed, transition_of(pod->object, "PodReadyToStartContainers"));
        return MAX(changed, pod->grace_ends);
}

static time_t time_in(const json_t *state, const char *key) {
        return time_text_seconds(json_text(state, key));
}

/* The kubelet names its back-off only some seconds after each exit. Until then, a short run after a pause of
 * that length shows it. A run of ten minutes resets the back-off. */
static bool crash_loops(const json_t *container) {
        const json_t *run = json_at(container, "state", "terminated"),
                     *before = json_at(container, "lastState", "terminated");

        if (strstr(json_text(json_at(container, "state", "waiting"), "message"), "back-off 5m0s"))
                return true;
        if (json_int(container, "restartCount") < BACK_OFF_RESTARTS || !time_in(run, "startedAt") ||
            !time_in(before, "startedAt"))
                return false;
        return time_in(run, "startedAt") - time_in(before, "finishedAt") >= BACK_OFF_MAX_S &&
               time_in(run, "finishedAt") - time_in(run, "startedAt") < (time_t)2 * BACK_OFF_MAX_S &&
               time_in(before, "finishedAt") - time_in(before, "startedAt") < (time_t)2 * BACK_OFF_MAX_S;
}

static void parse_containers(struct survey_pod *pod) {
        const json_t *container;
        size_t i;

        /* Only the Ready condition is changed for a kubelet that does not respond. */
        pod->running = !pod->pending && (pod->ready || !condition_is(pod->object, "ContainersReady", "True"));
        json_array_foreach(json_at(pod->object, "status", "containerStatuses"), i, container) {
                const json_t *running = json_at(container, "state", "running");
                const time_t started = time_text_seconds(json_text(running, "startedAt"));

                pod->running &= running != NULL;
                pod->crash_loops |= crash_loops(container);
                if (started && (!pod->started || started < pod->started))
                        pod->started = started;
        }
}

struct survey_pod survey_pod_parse(const json_t *object) {
        const json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
        struct survey_pod pod = {
                .ref = { "v1", "Pod", json_text(meta, "namespace"), json_text(meta, "name") },
                .uid = json_text(meta, "uid"),
                .node = json_text(spec, "nodeName"),
                .role = role_of(object),
                .pending = phase_is(object, "Pending"),
                .terminating = *json_text(meta, "deletionTimestamp") != '\0',
                .unschedulable = condition_is(object, "PodScheduled", "False"),
                .created = time_text_seconds(json_text(meta, "creationTimestamp")),
                .grace_ends = time_text_seconds(json_text(meta, "deletionTimestamp")),
                .labels = json_object_get(meta, "labels"),
                .object = object,
        };

        pod.ready =
                condition_is(object, "Ready", "True") && !pod.terminating && pod.role != SURVEY_POD_FINISHED;
        pod.critical =
                pod.role == SURVEY_POD_STATIC || json_int(spec, "priority") >= SYSTEM_CRITICAL_PRIORITY;
        pod.application = application_of(&pod);
        pod.changed = last_change(&pod);
        parse_containers(&pod);
        return pod;
}

bool survey_pod_is_drained(const struct survey_pod *pod) {
        return pod->role == SURVEY_POD_BARE || pod->role == SURVEY_POD_JOB || pod->role == SURVEY_POD_REPLICA;
}

bool survey_pod_is_stateful(const struct survey_pod *pod) {
        const char *kind = pod->application.kind;
        char claim[SURVEY_NAME_SIZE];

        if (!strcmp(kind, "Deployment") || !strcmp(kind, "ReplicaSet"))
                return false;
        return !strcmp(kind, "StatefulSet") || survey_pod_next_claim(pod, &(size_t){ 0 }, claim);
}

bool survey_pod_next_claim(const struct survey_pod *pod, size_t *position, char out[SURVEY_NAME_SIZE]) {
        const json_t *volumes = json_at(pod->object, "spec", "volumes");

        *out = '\0';
        while (!*out && *position < json_array_size(volumes)) {
                const json_t *volume = json_array_get(volumes, (*position)++);
                const json_t *claim = json_object_get(volume, "persistentVolumeClaim");

                if (json_object_get(volume, "ephemeral"))
                        text_append(out, SURVEY_NAME_SIZE, "%s-%s", pod->ref.name, json_text(volume, "name"));
                else
                        text_append(out, SURVEY_NAME_SIZE, "%s", json_text(claim, "claimName"));
        }
        return *out != '\0';
}

static int visit_pod(void *userdata, const json_t *object, bool deleted) {
        struct visitor *v = userdata;
        const struct survey_pod pod = survey_pod_parse(object);

        (void)deleted;
        v->timed_out = v->limit && wait_is_over(v->limit);
        if (v->timed_out)
                return -ETIMEDOUT;
        return v->pod(v->userdata, &pod);
}

int survey_pods(struct kube *k, struct survey_scope scope, survey_pod_fn fn, void *userdata,
                struct error *e) {
        const struct kube_query q = {
                .ref = { "v1", "Pod", scope.namespace, NULL },
                .label = scope.label,
                .node = scope.node,
                .cached = scope.cached,
                .fields = scope.fields ?: SURVEY_POD_FIELDS("", "", CONTAINER_FIELDS),
        };
        struct visitor v = { .pod = fn, .userdata = userdata, .limit = scope.limit };
        int r = kube_query_each(k, &q, visit_pod, &v, NULL, e);

        if (v.timed_out)
                return error_file(e, -ETIMEDOUT, NULL, "timed out listing the pods");
        return r;
}

/* ---- nodes ---- */

struct survey_node survey_node_parse(const json_t *object) {
        return (struct survey_node){
                .name = json_text(json_object_get(object, "metadata"), "name"),
                .ready = condition_is(object, "Ready", "True"),
                .cordoned = json_flag(json_object_get(object, "spec"), "unschedulable"),
                .labels = json_at(object, "metadata", "labels"),
                .object = object,
        };
}

const char *survey_node_volume_in_use(const struct survey_node *node, size_t index) {
        return json_string_value(json_array_get(json_at(node->object, "status", "volumesInUse"), index));
}

static int visit_node(void *userdata, const json_t *object, bool deleted) {
        const struct visitor *v = userdata;
        const struct survey_node node = survey_node_parse(object);

        (void)deleted;
        return v->node(v->userdata, &node);
}

int survey_nodes(struct kube *k, const char *name, survey_node_fn fn, void *userdata, struct error *e) {
        const struct kube_query q = {
                .ref = { "v1", "Node", NULL, name },
                .fields = "metadata{name labels} spec{unschedulable} status{conditions{type status} "
                          "volumesInUse}",
        };

        return kube_query_each(k, &q, visit_node, &(struct visitor){ .node = fn, .userdata = userdata }, NULL,
                               e);
}

/* ---- volumes ---- */

struct survey_volume survey_volume_parse(const json_t *object) {
        const json_t *spec = json_object_get(object, "spec"), *claim = json_object_get(spec, "claimRef");
        const json_t *host_path = json_object_get(spec, "hostPath"), *csi = json_object_get(spec, "csi");
        const char *type = json_text(host_path, "type");

        return (struct survey_volume){
                .name = json_text(json_object_get(object, "metadata"), "name"),
                .namespace = json_text(claim, "namespace"),
                .claim = json_text(claim, "name"),
                .released = phase_is(object, "Released") || phase_is(object, "Failed"),
                .path = json_text(host_path ? host_path : json_object_get(spec, "local"), "path"),
                .creates_path = host_path && (!*type || !strcmp(type, "DirectoryOrCreate")),
                .csi_driver = json_text(csi, "driver"),
                .csi_handle = json_text(csi, "volumeHandle"),
                .affinity = json_at(spec, "nodeAffinity", "required"),
        };
}

static int visit_volume(void *userdata, const json_t *object, bool deleted) {
        const struct visitor *v = userdata;
        const struct survey_volume volume = survey_volume_parse(object);

        (void)deleted;
        return v->volume(v->userdata, &volume);
}

int survey_volumes(struct kube *k, survey_volume_fn fn, void *userdata, struct error *e) {
        const struct kube_query q = {
                .ref = { .api_version = "v1", .kind = "PersistentVolume" },
                .fields =
                        "metadata{name} status{phase} "
                        "spec{claimRef{namespace name} hostPath local csi{driver volumeHandle} nodeAffinity}",
        };

        return kube_query_each(k, &q, visit_volume, &(struct visitor){ .volume = fn, .userdata = userdata },
                               NULL, e);
}
