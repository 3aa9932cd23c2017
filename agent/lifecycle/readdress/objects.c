/* The Kubernetes objects that contain addresses. Each change also writes the move's ID into an annotation of
 * the object, so that a repeated run skips it.
 *
 * An admission webhook is usually down now, because it needs the pod network and the workers. A rejected
 * write therefore does not stop the others. Only the operator may relax the webhook. */
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/failover/services/claims.h"
#include "agent/lifecycle/node/spec.h"
#include "agent/lifecycle/readdress/priv.h"
#include "agent/setup/init/phase_kube.h"

#define STATUS_ANNOTATION  READDRESS_ANNOTATION "-status"
#define SKIPPED_ANNOTATION READDRESS_ANNOTATION "-except" /* the Services that are left to the operator */

enum { PAUSE_MS = 200 };

static const struct config_map {
        const char *namespace, *name;
        char colon;  /* its keys are addresses with this character for ":"; 0: its values have addresses */
        bool always; /* workers read the annotation */
} config_maps[] = {
        { "kube-system", "kube-proxy", 0, false },
        { "kube-system", "kubelet-config", 0, false },
        { "kube-system", NODE_CONFIG_MAP, 0, false },
        { "kube-system", "triarch-node-addresses", '_', false },
        { SERVICES_NAMESPACE, SERVICES_OBJECT, '-', false },
        { "kube-system", "kubeadm-config", 0, true },
};
static const struct config_map cluster_info = { "kube-public", "cluster-info", 0, false };

/* An empty ConfigMap, whose annotations say which pods were restarted, and that all objects are mapped. */
static const struct kube_ref completion = { "v1", "ConfigMap", "kube-system", "triarch-readdress" };

struct mapper {
        const struct readdress_journal *journal;
        struct kube *kube;
        bool failed;            /* out of memory */
        const json_t *progress; /* the ConfigMap `completion`, or NULL */
        struct error postponed; /* the first failure that did not end the run */
        char skipped[2048];
};

static bool is_temporary(int r, const struct error *e) {
        return (r == -EBUSY || r == -EAGAIN) && !admission_has_blocked(e);
}

/* Records a lasting failure, and returns 0. After a temporary one, the whole run is repeated. */
static int postpone(struct mapper *m, int r, const struct error *e) {
        if (r >= 0 || is_temporary(r, e))
                return r;
        if (!*m->postponed.message)
                m->postponed = *e;
        return 0;
}

/* Sets an annotation of the ConfigMap `completion`. A NULL value removes it. */
static int record(const struct mapper *m, const char *annotation, const char *value, struct error *e) {
        CLEANUP(jread_decref) json_t *o = NULL;
        int r;

        o = json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s?}}}", "apiVersion", completion.api_version, "kind",
                      completion.kind, "metadata", "namespace", completion.namespace, "name", completion.name,
                      "annotations", annotation, value);
        r = o ? kube_patch(m->kube, &completion, KUBE_PATCH_MERGE, o, NULL, e) : error_memory(e);
        return r == -ENOENT ? kube_create(m->kube, o, NULL, e) : r;
}

static bool is_marked(const struct mapper *m, const json_t *object, const char *annotation) {
        return !strcmp(json_text(json_at(object, "metadata", "annotations"), annotation), m->journal->id);
}

/* Begins a patch that marks the object, and that fails if the object has changed since it was read. */
static json_t *new_patch(const struct mapper *m, const json_t *object, const char *annotation) {
        return json_pack("{s:{s:O, s:{s:s}}}", "metadata", "resourceVersion",
                         json_at(object, "metadata", "resourceVersion"), "annotations", annotation,
                         m->journal->id);
}

/* Sets to[key] to the mapped from[key], and returns true, if that is another value. */
static bool map_field(struct mapper *m, const json_t *from, const char *key, json_t *to) {
        const json_t *value = json_object_get(from, key);
        CLEANUP(freep) char *old = value ? json_dumps(value, JSON_ENCODE_ANY) : strdup("");
        CLEANUP(freep) char *new = old ? mapping_apply(&m->journal->mapping, old) : NULL;

        if (new && !strcmp(old, new))
                return false;
        m->failed |= !new || json_object_set_new(to, key, json_loads(new, JSON_DECODE_ANY, NULL)) < 0;
        return true;
}

static char *replace_all(char *text, char old, char new) {
        for (char *s = text; (s = strchr(s, old));)
                *s++ = new;
        return text;
}

static void map_name(struct mapper *m, const char *key, json_t *value, char colon, json_t *to) {
        const struct mapping_pair *pair;
        struct vrrp_ip_text text;
        struct vrrp_ip ip;

        snprintf(text.v, sizeof text.v, "%s", key);
        if (vrrp_ip_parse(replace_all(text.v, colon, ':'), &ip) < 0)
                return;
        pair = mapping_from(&m->journal->mapping, &ip);
        if (!pair)
                return;
        text = vrrp_ip_text(&pair->to);
        if (!json_object_get(to, key))
                m->failed |= json_object_set_new(to, key, json_null()) < 0;
        m->failed |= json_object_set(to, replace_all(text.v, ':', colon), value) < 0;
}

static int map_config_map(struct mapper *m, const struct config_map *c, struct error *e) {
        const struct kube_ref ref = { "v1", "ConfigMap", c->namespace, c->name };
        CLEANUP(jread_decref) json_t *object = NULL, *patch = NULL, *data = json_object();
        int r = kube_get(m->kube, &ref, &object, e);
        const char *key;
        json_t *value;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (is_marked(m, object, READDRESS_ANNOTATION))
                return 0;
        json_object_foreach(json_object_get(object, "data"), key, value) {
                if (c->colon)
                        map_name(m, key, value, c->colon, data);
                else
                        map_field(m, json_object_get(object, "data"), key, data);
        }
        patch = new_patch(m, object, READDRESS_ANNOTATION);
        if (m->failed || json_object_set(patch, "data", data) < 0)
                return error_memory(e);
        return json_object_size(data) || c->always
                       ? kube_patch(m->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, e)
                       : 0;
}

/* ---- Services ---- */

/* Maps the addresses that a Service requests. *service is replaced with the result. */
static int map_requests(struct mapper *m, const struct kube_ref *ref, json_t **service, struct error *e) {
        CLEANUP(jread_decref)
        json_t *patch = new_patch(m, *service, READDRESS_ANNOTATION), *spec = json_object();
        json_t *annotations = json_at(*service, "metadata", "annotations"), *value, *result;
        bool changes = map_field(m, json_object_get(*service, "spec"), "loadBalancerIP", spec);
        const char *key;
        int r;

        changes |= map_field(m, json_object_get(*service, "spec"), "externalIPs", spec);
        json_object_foreach(annotations, key, value) {
                if (text_has_suffix(key, "IPs") || text_has_suffix(key, "ips"))
                        changes |= map_field(m, annotations, key, json_at(patch, "metadata", "annotations"));
        }
        if (m->failed || json_object_set(patch, "spec", spec) < 0)
                return error_memory(e);
        if (!changes || is_marked(m, *service, READDRESS_ANNOTATION))
                return 0;
        if ((r = kube_patch(m->kube, ref, KUBE_PATCH_MERGE, patch, &result, e)) < 0)
                return r;
        json_decref(*service);
        *service = result;
        return 0;
}

static int map_service(struct mapper *m, json_t *listed, struct error *e) {
        const struct kube_ref ref = { "v1", "Service", kube_string(listed, "metadata", "namespace", NULL),
                                      kube_string(listed, "metadata", "name", NULL) };
        CLEANUP(jread_decref) json_t *service = json_incref(listed), *patch = NULL;
        int r = map_requests(m, &ref, &service, e);

        /* A policy may forbid the new address for good, and the cluster works without it. */
        if (r == -EPERM || r == -EINVAL || (r < 0 && admission_has_blocked(e))) {
                readdress_log("warning: %s", e->message);
                text_append(m->skipped, sizeof m->skipped, "%s%s/%s", *m->skipped ? ", " : "", ref.namespace,
                            ref.name);
        } else if (r < 0)
                return r;
        patch = new_patch(m, service, STATUS_ANNOTATION);
        if (is_marked(m, service, STATUS_ANNOTATION) || !map_field(m, service, "status", patch))
                return 0;
        return m->failed ? error_memory(e) : kube_patch_status(m->kube, &ref, patch, e);
}

/* ---- add-ons ---- */

static const struct daemon {
        const char *namespace, *name, *label, *value;
} daemons[] = {
        { "kube-system", "kube-proxy", "k8s-app", "kube-proxy" },
        { "kube-flannel", "kube-flannel-ds", "app", "flannel" },
        { "kube-system", "kube-network-policies", "app", "kube-network-policies" },
};

/* Maps the containers' environment, which has the control plane endpoint or NO_PROXY. */
static int map_daemon(struct mapper *m, const struct daemon *d, struct error *e) {
        const struct kube_ref ref = { "apps/v1", "DaemonSet", d->namespace, d->name };
        CLEANUP(jread_decref) json_t *object = NULL, *patch = NULL;
        int r = kube_get(m->kube, &ref, &object, e);
        const json_t *containers = json_at(json_at(object, "spec", "template"), "spec", "containers");
        bool changes = false;

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (is_marked(m, object, READDRESS_ANNOTATION))
                return 0;
        for (size_t i = 0; i < json_array_size(containers); i++)
                changes |= map_field(m, json_array_get(containers, i), "env", json_array_get(containers, i));
        patch = new_patch(m, object, READDRESS_ANNOTATION);
        if (m->failed || json_object_set(patch, "spec", json_object_get(object, "spec")) < 0)
                return error_memory(e);
        return changes ? kube_patch(m->kube, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : 0;
}

/* These pods read their addresses only at startup. A rolling restart would stall at the first
 * worker that has not moved yet. */
static int delete_pods(struct kube *k, const struct daemon *d, struct error *e) {
        struct kube_ref ref = { "v1", "Pod", d->namespace, NULL };
        const struct kube_query q = { ref, .label = d->label, .value = d->value, .cached = true,
                                      .fields = "metadata{name}" };
        CLEANUP(jread_decref) json_t *pods = NULL;
        int r = kube_query_list(k, &q, &pods, e);

        for (size_t i = 0; i < json_array_size(pods) && (r == 0 || r == -ENOENT); i++) {
                ref.name = kube_string(json_array_get(pods, i), "metadata", "name", NULL);
                r = kube_delete_now(k, &ref, e);
        }
        return r == -ENOENT ? 0 : r;
}

/* Fails if a webhook that is down would block the new pods. A denial proves nothing, because a policy may
 * treat the DaemonSet controller differently. */
static int try_pod(struct kube *k, const struct daemon *d, struct error *e) {
        CLEANUP(jread_decref) json_t *object = NULL, *pod = NULL;
        int r = kube_get(k, &(struct kube_ref){ "apps/v1", "DaemonSet", d->namespace, d->name }, &object, e);
        const json_t *template = json_at(object, "spec", "template");

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        pod = json_pack("{s:s, s:s, s:{s:s, s:s, s:O?}, s:O?}", "apiVersion", "v1", "kind", "Pod", "metadata",
                        "namespace", d->namespace, "name", d->name, "labels",
                        json_at(template, "metadata", "labels"), "spec", json_object_get(template, "spec"));
        if (!pod)
                return error_memory(e);
        r = admission_try_create(k, pod, e);
        return r < 0 && admission_webhook_is_down(e) ? r : 0;
}

static int update_daemon(struct mapper *m, const struct daemon *d, struct error *e) {
        char annotation[64];
        int r;

        snprintf(annotation, sizeof annotation, READDRESS_ANNOTATION "-%s", d->name);
        if (is_marked(m, m->progress, annotation))
                return 0;
        /* First, so that no pod is deleted that could not be replaced. */
        if ((r = try_pod(m->kube, d, e)) < 0)
                return r;
        if ((r = map_daemon(m, d, e)) < 0)
                return r;
        if ((r = delete_pods(m->kube, d, e)) < 0)
                return r;
        return record(m, annotation, m->journal->id, e);
}

/* ---- all objects ---- */

static bool is_key_of(const char *key, const char *resource, const char *namespace, const char *name) {
        char own[128];

        snprintf(own, sizeof own, "%s/%s/%s", resource, namespace, name);
        return !strcmp(key, own);
}

bool readdress_maps_object(const char *key) {
        for (size_t i = 0; i < ARRAY_SIZE(config_maps); i++)
                if (is_key_of(key, "configmaps", config_maps[i].namespace, config_maps[i].name))
                        return true;
        for (size_t i = 0; i < ARRAY_SIZE(daemons); i++)
                if (is_key_of(key, "daemonsets", daemons[i].namespace, daemons[i].name))
                        return true;
        return is_key_of(key, "configmaps", cluster_info.namespace, cluster_info.name) ||
               !strcmp(key,
                       "validatingadmissionpolicies/" SERVICES_OBJECT); /* the allocator renders it again */
}

struct service_pass {
        struct mapper *mapper;
        int result;
        struct error *error;
};

static int on_service(void *userdata, const json_t *service, bool deleted) {
        struct service_pass *p = userdata;

        if (!deleted && p->result == 0)
                p->result =
                        postpone(p->mapper, map_service(p->mapper, (json_t *)service, p->error), p->error);
        return 0;
}

static int map_services(struct mapper *m, struct error *e) {
        struct service_pass p = { .mapper = m, .error = e };
        int r = kube_each(m->kube, &(struct kube_ref){ "v1", "Service", NULL, NULL }, on_service, &p, NULL,
                          e);

        if (r == -ESTALE) /* the list has expired; the next attempt skips the Services that are marked */
                return -EAGAIN;
        return r < 0 ? r : p.result;
}

/* Maps the objects that can wait. kube-proxy and flannel come first, because a webhook may then recover. */
static int map_others(struct mapper *m, struct error *e) {
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(daemons) && r == 0; i++)
                r = postpone(m, update_daemon(m, &daemons[i], e), e);
        if (r == 0)
                r = map_services(m, e);
        if (r == 0)
                r = postpone(m, map_config_map(m, &cluster_info, e), e);
        return r;
}

static int map_objects(const struct readdress_journal *j, struct kube *k, struct error *e) {
        CLEANUP(jread_decref) json_t *progress = NULL;
        int r = kube_get(k, &completion, &progress, e);
        struct mapper m = { .journal = j, .kube = k, .progress = progress };

        if (r < 0 && r != -ENOENT)
                return r;
        if (is_marked(&m, progress, READDRESS_ANNOTATION))
                return READDRESS_COMPLETE;
        if (j->stage == READDRESS_DONE &&
            strcmp(json_text(json_at(progress, "metadata", "annotations"), READDRESS_ANNOTATION),
                   j->previous) != 0)
                return error_file(
                        e, -ESTALE, NULL,
                        "the data is older than the last two moves, so no mapping applies to it. Correct the "
                        "addresses in the ConfigMaps, DaemonSets and Services manually");
        readdress_log("writing the new addresses into the cluster's objects");
        /* These cannot wait: once triarch's services have written to them, a swap would be mapped twice. */
        for (size_t i = 0; i < ARRAY_SIZE(config_maps); i++)
                if ((r = map_config_map(&m, &config_maps[i], e)) < 0)
                        return r;
        if ((r = map_others(&m, e)) < 0)
                return r;
        if (*m.postponed.message) {
                *e = m.postponed;
                return READDRESS_INCOMPLETE;
        }
        if ((r = record(&m, SKIPPED_ANNOTATION, *m.skipped ? m.skipped : NULL, e)) < 0)
                return r;
        return record(&m, READDRESS_ANNOTATION, j->id, e);
}

int readdress_objects(const struct readdress *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = "" };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = phase_kube_open(&ctx, &k, e);
        const struct waiting w = wait_begin(READDRESS_WAIT_S * UINT64_C(1000000), PAUSE_MS);

        if (!k)
                return r;
        /* The client's own retries would spend a minute on each write that a webhook blocks. */
        kube_limits(k, ADMISSION_TIMEOUT_MS, 0);
        do
                r = map_objects(&x->journal, k, e);
        while (is_temporary(r, e) && wait_more(&w));
        if (r != READDRESS_COMPLETE && admission_webhook_is_down(e))
                text_append(e->message, sizeof e->message,
                            ". Set `failurePolicy: Ignore` for that webhook until its pods run");
        return r;
}

void readdress_warn_of_services(const struct readdress *x) {
        CLEANUP(jread_decref) json_t *progress = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        char url[CONFIG_URL_SIZE];
        const char *skipped;
        struct error unused;

        if (kube_open(KUBE_ADMIN_CONF, config_api_url(x->config, url), &k, &unused) < 0 ||
            kube_get(k, &completion, &progress, &unused) < 0)
                return;
        skipped = json_text(json_at(progress, "metadata", "annotations"), SKIPPED_ANNOTATION);
        if (*skipped)
                readdress_log("warning: the API server rejected the new addresses of these Services: %s. "
                              "Replace the old addresses with `kubectl edit service`",
                              skipped);
}

int readdress_restored(struct error *e) {
        CLEANUP(readdress_done) struct readdress x = { 0 };
        int r;

        if ((r = readdress_journal_load(&x.journal, e)) < 0)
                return r;
        if (x.journal.stage != READDRESS_DONE || x.journal.witness)
                return 0;
        if ((r = readdress_machine_read(&x, e)) < 0)
                return r;
        if (!x.config)
                return 0;
        r = readdress_objects(&x, e);
        if (r == READDRESS_COMPLETE)
                readdress_warn_of_services(&x);
        return r == READDRESS_INCOMPLETE ? -EIO : r;
}
