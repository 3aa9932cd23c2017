/* What the product sees of the world. The linker's --wrap sends its calls here (programs.cmake). */
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/time_text.h"
#include "agent/lifecycle/remove/evacuation.h"
#include "tests/sim/leave_world.h"
#include <errno.h>
#include <signal.h>

/* Declares the replacement with the type of the original. */
#define WRAPPED(name) typeof(name) sim_##name __asm__("__wrap_" #name)
WRAPPED(kube_query_each);
WRAPPED(survey_pods);
WRAPPED(absences_parse);
WRAPPED(etcd_get);
WRAPPED(etcd_put_if);
WRAPPED(drain_node);
WRAPPED(drain_end);
WRAPPED(evacuation_advice);
WRAPPED(rule_decide);
WRAPPED(progress_update);
WRAPPED(progress_print);
WRAPPED(wait_pause);
WRAPPED(wait_more);
WRAPPED(time);
WRAPPED(clock_gettime);
WRAPPED(sigaction);
WRAPPED(raise);
typeof(absences_parse) real_absences_parse __asm__("__real_absences_parse");
typeof(rule_decide) real_rule_decide __asm__("__real_rule_decide");

static const char *const kinds[APP_KINDS] = { "StatefulSet", "StatefulSet", "StatefulSet", "Cluster",
                                              "Deployment",  "DaemonSet",   "Job" };

const char *node_name(int node) {
        static const char *const names[NODES] = { "m0", "m1", "m2", "w3", "w4", "w5", "w6", "w7", "w8" };

        return node == NO_NODE ? "" : names[node];
}

int node_by_name(const char *name) {
        return name[1] - '0';
}

/* ---- the API server ---- */

static json_t *time_of(int64_t s) {
        char text[TIME_TEXT_SIZE];

        return s ? json_string(time_text((struct timespec){ .tv_sec = EPOCH_S + s }, text)) : NULL;
}

static void add_condition(json_t *list, const char *type, bool status, int64_t changed_s) {
        if (changed_s)
                json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "type", type, "status",
                                                      status ? "True" : "False", "lastTransitionTime",
                                                      time_of(changed_s)));
}

static json_t *status_of(const struct pod *p) {
        const struct pod_status *s = &p->status;
        json_t *conditions = json_array();

        add_condition(conditions, "Ready", s->ready, s->ready_s);
        add_condition(conditions, "ContainersReady", s->containers_ready, s->containers_s);
        add_condition(conditions, "PodReadyToStartContainers", s->running, s->sandbox_s);
        add_condition(conditions, "PodScheduled", !s->unschedulable, s->scheduled_s);
        return json_pack("{s:s, s:o, s:[{s:{s:{s:o*}}}]}", "phase", s->running ? "Running" : "Pending",
                         "conditions", conditions, "containerStatuses", "state",
                         s->running && !p->crashed ? "running" : "waiting", "startedAt",
                         time_of(s->started_s));
}

static json_t *pod_object(const struct pod *p) {
        const int app = (int)(p->app - world.apps);
        const bool is_deployment = p->app->kind == APP_DEPLOYMENT;

        return json_pack(
                "{s:{s:s, s:o, s:o, s:o*, s:{s:s, s:o}, s:[{s:s, s:o, s:b}]}, s:{s:s, s:[{s:{s:s}}]}, s:o}",
                "metadata", "namespace", "a", "name", json_sprintf("app%d-%d", app, p->ordinal),
                "creationTimestamp", time_of(p->created_s), "deletionTimestamp",
                time_of(p->deleted_s ? p->deleted_s + p->app->stop_s : 0), "labels", "pod-template-hash", "h",
                "controller-revision-hash", json_sprintf("r%d", p->revision), "ownerReferences", "kind",
                is_deployment ? "ReplicaSet" : kinds[p->app->kind], "name",
                json_sprintf("app%d%s", app, is_deployment ? "-h" : ""), "controller", true, "spec",
                "nodeName", node_name(p->node), "volumes", "persistentVolumeClaim", "claimName", "data",
                "status", status_of(p));
}

#define OVER_QUOTA "pods \"p\" is forbidden: exceeded quota: q"

/* As in Kubernetes, a StatefulSet counts its terminating and surplus pods as ready. */
static json_t *controller_object(const struct app *a) {
        int ready = 0, nodes = 0;

        for (int i = 0; i < NODES; i++) {
                const struct pod *p = a->replicas[i].pod;

                ready += p && p->status.ready;
                nodes += world.nodes[i].exists;
        }
        if (a->kind == APP_DAEMON)
                return json_pack("{s:{s:i, s:i}}", "status", "numberReady", ready, "desiredNumberScheduled",
                                 nodes);
        if (a->kind == APP_DEPLOYMENT)
                return json_pack("{s:{s:i}, s:{s:i, s:[{s:s, s:s, s:s}]}}", "spec", "replicas", a->wanted,
                                 "status", "readyReplicas", ready, "conditions", "type", "ReplicaFailure",
                                 "status", a->refused_s ? "True" : "False", "message", OVER_QUOTA);
        return json_pack("{s:{s:i, s:i, s:s, s:{s:s, s:{s:i}}}, s:{s:i, s:o, s:o}}", "spec", "replicas",
                         a->wanted, "minReadySeconds", (int)a->min_ready_s, "podManagementPolicy",
                         a->parallel ? "Parallel" : "OrderedReady", "updateStrategy", "type", "RollingUpdate",
                         "rollingUpdate", "partition", a->partition, "status", "readyReplicas", ready,
                         "currentRevision", json_sprintf("r%d", a->current_revision), "updateRevision",
                         json_sprintf("r%d", a->revision));
}

static const json_t *cached_controller(struct app *a) {
        a->object = a->object ?: controller_object(a);
        return a->object;
}

static json_t *node_object(int node) {
        const struct node *n = &world.nodes[node];

        return json_pack("{s:{s:s}, s:{s:b}, s:{s:[{s:s, s:s}]}}", "metadata", "name", node_name(node),
                         "spec", "unschedulable", n->cordoned || n->held, "status", "conditions", "type",
                         "Ready", "status", n->ready ? "True" : "Unknown");
}

static int deliver(json_t *object, kube_object_fn fn, void *userdata) {
        const int r = fn(userdata, object, false);

        json_decref(object);
        return r;
}

static int list_events(const struct app *a, kube_object_fn fn, void *userdata) {
        if (!a->refused_s)
                return 0;
        return deliver(json_pack("{s:s, s:s, s:o, s:{s:s}}", "reason", "FailedCreate", "message", OVER_QUOTA,
                                 "lastTimestamp", time_of(a->refused_s), "involvedObject", "kind",
                                 kinds[a->kind]),
                       fn, userdata);
}

int sim_kube_query_each(struct kube *k, const struct kube_query *q, kube_object_fn fn, void *userdata,
                        char ret_version[KUBE_VERSION_SIZE], struct error *e) {
        int r = 0;

        (void)k, (void)ret_version;
        if (world.now_s < world.api_fails_until_s)
                return error_file(e, -EAGAIN, NULL, "connection refused");
        if (q->warnings_of)
                return list_events(&world.apps[q->warnings_of[3] - '0'], fn, userdata);
        if (q->ref.name)
                return fn(userdata, cached_controller(&world.apps[q->ref.name[3] - '0']), false);
        for (int node = 0; r == 0 && node < NODES; node++)
                if (world.nodes[node].exists)
                        r = deliver(node_object(node), fn, userdata);
        return r;
}

/* The product parses an object only when it has changed, because that is most of the cost of a history. */
int sim_survey_pods(struct kube *k, struct survey_scope scope, survey_pod_fn fn, void *userdata,
                    struct error *e) {
        int r = 0;

        (void)k;
        if (world.now_s < world.api_fails_until_s)
                return error_file(e, -EAGAIN, NULL, "connection refused");
        for (struct pod *p = world.pods; r == 0 && p < world.pods + PODS; p++) {
                if (!p->app || (scope.node && node_by_name(scope.node) != p->node))
                        continue;
                if (!p->object) {
                        p->object = pod_object(p);
                        p->parsed = survey_pod_parse(p->object);
                }
                r = fn(userdata, &p->parsed);
        }
        return r;
}

int sim_drain_node(struct kube *k, const struct drain *d, struct error *e) {
        const int node = node_by_name(d->node);

        (void)k;
        if (!world.current->out)
                oracle_leaves(1U << node);
        error_set(e, EXIT_FAILED, "a pod is left");
        if (world.now_s < world.api_fails_until_s)
                return -EAGAIN;
        world.nodes[node].cordoned = true;
        return node_evict(node, true);
}

int sim_drain_end(struct kube *k, const char *name, struct error *e) {
        (void)k, (void)e;
        world.nodes[node_by_name(name)].cordoned = false;
        return 0;
}

const char *sim_evacuation_advice(struct kube *k, const char *node, char out[EVACUATION_ADVICE_SIZE]) {
        (void)k, (void)node;
        *out = '\0';
        return out;
}

/* ---- etcd ---- */

int sim_etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e) {
        (void)c, (void)key, (void)e;
        if (world.record)
                *ret = (struct etcd_value){ .data = strdup(world.record),
                                            .size = strlen(world.record),
                                            .revision = world.revision };
        return 0;
}

/* Likewise. */
int sim_absences_parse(const char *text, size_t size, struct absences *ret) {
        const struct absences *parsed = &world.parsed_record;
        char key[SURVEY_APPLICATION_TEXT_SIZE];

        if (parsed->revision != world.revision) {
                absences_done(&world.parsed_record);
                if (real_absences_parse(text, size, &world.parsed_record) < 0)
                        abort();
                world.parsed_record.revision = world.revision;
        }
        *ret = *parsed;
        ret->applications = (struct survey_table){ 0 };
        for (size_t i = 0; i < parsed->applications.n; i++) {
                const struct absent_application *app = parsed->applications.v[i];

                *(struct absent_application *)survey_table_ensure(
                        &ret->applications, survey_application_text(&app->id, key), sizeof *app) = *app;
        }
        return 0;
}

int sim_etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                    size_t size, struct error *e) {
        (void)c, (void)key, (void)e;
        if (one_in(2)) /* so that writers race */
                work_sleep(1);
        world.current->lost_write = revision != world.revision;
        if (world.current->lost_write)
                return 0;
        free(world.record);
        world.record = strndup(data, size);
        world.revision++;
        return 1;
}

/* ---- the process ---- */

struct rule_verdict sim_rule_decide(const struct rule_facts *f, struct rule_memory *m) {
        const struct rule_verdict v = real_rule_decide(f, m);

        oracle_verdict(f, &v);
        return v;
}

void sim_progress_update(struct progress *p, const struct waiting *w, const char *what, const char *reason) {
        (void)p, (void)w, (void)what, (void)reason;
}

void sim_progress_print(const char *format, ...) {
        (void)format;
}

void sim_wait_pause(unsigned ms) {
        work_sleep(ms < 1000 ? 0 : between(1, 5));
}

bool sim_wait_more(const struct waiting *w) {
        if (wait_is_over(w))
                return false;
        sim_wait_pause(w->pause_ms);
        return true;
}

time_t sim_time(time_t *ret) {
        const time_t now = EPOCH_S + world.now_s + world.nodes[world.current->master].skew_s;

        return ret ? *ret = now : now;
}

int sim_clock_gettime(clockid_t clock, struct timespec *ret) {
        *ret = (struct timespec){ .tv_sec = clock == CLOCK_REALTIME ? sim_time(NULL) : world.now_s };
        return 0;
}

int sim_sigaction(int number, const struct sigaction *action, struct sigaction *old) {
        if (old)
                *old = (struct sigaction){ .sa_handler = SIG_DFL };
        if (action && number == SIGINT)
                world.current->handler = action->sa_handler;
        return 0;
}

int sim_raise(int number) {
        (void)number;
        return 0;
}
