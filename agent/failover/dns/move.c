#include "agent/failover/dns/move.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include <errno.h>

#define DELETION_COST "controller.kubernetes.io/pod-deletion-cost"
#define LOWEST_COST   "-2147483647"

enum { CALL_MS = 3000, PAUSE_MS = 500 };

/* ---- the surge pod ---- */

/* Returns a member of an object, and adds `empty` as that member if it is missing. Consumes `empty`. */
static json_t *member(json_t *object, const char *key, json_t *empty) {
        if (json_object_get(object, key))
                json_decref(empty);
        else
                json_object_set_new(object, key, empty);
        return json_object_get(object, key);
}

/* Adds the exclusion to each of the operator's own terms, because terms are alternatives. */
static int exclude_node(json_t *spec, const char *node) {
        json_t *affinity = member(member(spec, "affinity", json_object()), "nodeAffinity", json_object());
        json_t *required = member(affinity, "requiredDuringSchedulingIgnoredDuringExecution", json_object());
        json_t *terms = member(required, "nodeSelectorTerms", json_pack("[{}]"));
        int r = json_array_size(terms) ? 0 : -1;

        for (size_t i = 0; i < json_array_size(terms) && r == 0; i++)
                r = json_array_append_new(member(json_array_get(terms, i), "matchFields", json_array()),
                                          json_pack("{s:s, s:s, s:[s]}", "key", "metadata.name", "operator",
                                                    "NotIn", "values", node));
        return r;
}

/* Derives the name from the current pods, so that two masters that begin the same move create one pod. */
static json_t *surge_name(const struct dns_pods *pods, const char *replica_set) {
        uint32_t hash = 2166136261; /* FNV-1a */

        for (size_t i = 0; i < pods->n; i++)
                for (const char *s = pods->v[i].uid; *s && !pods->v[i].terminating; s++)
                        hash = (hash ^ (uint8_t)*s) * 16777619;
        return json_sprintf("%.56s-%05x", replica_set, hash >> 12);
}

json_t *dns_surge_pod(const struct dns_pods *pods, const struct dns_plan *plan, const json_t *replica_set) {
        const json_t *template = json_at(replica_set, "spec", "template");
        const char *hash = kube_string(template, "metadata", "labels", DNS_HASH, NULL);
        CLEANUP(jread_decref) json_t *pod = json_deep_copy(template);
        json_t *meta = json_object_get(pod, "metadata");
        const struct dns_pod *old = plan->pod;
        /* The owner is not the controller yet. It lets the garbage collector delete a forgotten surge pod. */
        CLEANUP(jread_decref)
        json_t *identity =
                json_pack("{s:o, s:s, s:[{s:s, s:s, s:s, s:s}]}", "name", surge_name(pods, old->replica_set),
                          "namespace", DNS_NAMESPACE, "ownerReferences", "apiVersion", "apps/v1", "kind",
                          "ReplicaSet", "name", old->replica_set, "uid", old->replica_set_uid);
        json_t *notes = member(meta, "annotations", json_object());

        if (json_object_set_new(notes, DNS_SURGE_HASH, json_string(hash)) < 0 ||
            json_object_set_new(notes, DNS_REPLACES, json_string(old->name)) < 0 ||
            json_object_del(json_object_get(meta, "labels"), DNS_HASH) < 0 ||
            json_object_update(meta, identity) < 0 ||
            json_object_set_new(pod, "apiVersion", json_string("v1")) < 0 ||
            json_object_set_new(pod, "kind", json_string("Pod")) < 0)
                return NULL;
        for (size_t i = 0; i < ARRAY_SIZE(plan->avoid); i++)
                if (plan->avoid[i] && *plan->avoid[i] &&
                    exclude_node(json_object_get(pod, "spec"), plan->avoid[i]) < 0)
                        return NULL;
        return TAKE_PTR(pod);
}

/* ---- the steps ---- */

static struct kube_ref pod_ref(const char *name) {
        return (struct kube_ref){ "v1", "Pod", DNS_NAMESPACE, name };
}

/* Sets one label or annotation, and consumes `value`. */
static int set_metadata(struct kube *k, const char *pod, const char *map, const char *key, json_t *value,
                        struct error *e) {
        CLEANUP(jread_decref) json_t *patch = json_pack("{s:{s:{s:o}}}", "metadata", map, key, value);
        const struct kube_ref ref = pod_ref(pod);

        return patch ? kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
}

/* Checks whether the ReplicaSet still has to delete a pod, as it does right after an adoption. */
static bool has_surplus(const struct dns_pods *pods, const char *name, const json_t *replica_set) {
        json_int_t n = 0;

        for (size_t i = 0; i < pods->n; i++)
                n += !pods->v[i].terminating && !strcmp(pods->v[i].replica_set, name);
        return n > json_int(json_object_get(replica_set, "spec"), "replicas");
}

static int surge(struct kube *k, const struct dns_pods *pods, const struct dns_plan *plan, struct error *e) {
        const struct kube_ref ref = { "apps/v1", "ReplicaSet", DNS_NAMESPACE, plan->pod->replica_set };
        CLEANUP(jread_decref) json_t *replica_set = NULL, *pod = NULL;
        int r = kube_get(k, &ref, &replica_set, e);

        if (r < 0 || has_surplus(pods, ref.name, replica_set))
                return r;
        if (!(pod = dns_surge_pod(pods, plan, replica_set)))
                return error_set(e, EXIT_FAILED, "cannot create a pod from the template of ReplicaSet %s/%s",
                                 DNS_NAMESPACE, ref.name);
        return (r = kube_create(k, pod, NULL, e)) < 0 ? r : 1;
}

/* Annotates the pod that a surge pod replaces, and consumes `value`. The surge pod's kubelet can change that
 * name, so it must be one of CoreDNS. */
static int annotate_replaced(struct kube *k, const struct dns_pods *pods, const struct dns_pod *pod,
                             const char *key, json_t *value, struct error *e) {
        for (size_t i = 0; i < pods->n; i++)
                if (!strcmp(pods->v[i].name, pod->replaces))
                        return set_metadata(k, pod->replaces, "annotations", key, value, e);
        json_decref(value);
        return 0;
}

static int adopt(struct kube *k, const struct dns_pods *pods, const struct dns_pod *pod, struct error *e) {
        int r = annotate_replaced(k, pods, pod, DELETION_COST, json_string(LOWEST_COST), e);

        if (r == 0 || r == -ENOENT)
                r = set_metadata(k, pod->name, "labels", DNS_HASH, json_string(pod->surge_hash), e);
        return r < 0 ? r : 1;
}

static int abandon(struct kube *k, const struct dns_pods *pods, const struct dns_pod *pod, struct error *e) {
        const struct kube_ref ref = pod_ref(pod->name);
        int r = annotate_replaced(k, pods, pod, DNS_FAILED, dns_timestamp(time(NULL)), e);

        if (r == 0 || r == -ENOENT)
                r = kube_delete(k, &ref, e);
        return r < 0 ? r : 1;
}

static int evict(struct kube *k, const struct dns_pod *pod, struct error *e) {
        const struct kube_ref ref = pod_ref(pod->name);
        int r = kube_evict(k, &ref, e);

        return r < 0 ? r : 1;
}

static void describe(const struct dns_plan *plan, struct error *e) {
        const struct dns_pod *p = plan->pod;

        if (plan->action == DNS_SURGE)
                error_set(e, EXIT_FAILED, "moving CoreDNS pod %s off %s", p->name, p->node);
        else if (plan->action == DNS_ADOPT)
                error_set(e, EXIT_FAILED, "CoreDNS pod %s is ready on %s and replaces %s", p->name, p->node,
                          p->replaces);
        else if (plan->action == DNS_ABANDON)
                error_set(e, EXIT_FAILED,
                          "cannot move CoreDNS pod %s: its replacement %s %s. See `kubectl -n " DNS_NAMESPACE
                          " get events`",
                          p->replaces, p->name,
                          p->unschedulable ? "cannot be scheduled on any node" : "did not become ready");
        else if (plan->action == DNS_EVICT || plan->action == DNS_CORDON)
                error_set(e, EXIT_FAILED, "evicting CoreDNS pod %s, because it %s", p->name,
                          p->ready ? "cannot be moved to another node" : "is not ready");
        else if (plan->action == DNS_STAYS)
                error_set(e, EXIT_FAILED,
                          "no other node can run CoreDNS, so DNS lookups in pods fail while %s is down",
                          p->node);
        else if (plan->action == DNS_WAIT || plan->action == DNS_TERMINATING)
                error_set(e, EXIT_FAILED, "waiting for CoreDNS pod %s to %s", p->name,
                          plan->action == DNS_TERMINATING ? "terminate" : "become ready");
}

int dns_perform(struct kube *k, const struct dns_pods *pods, const struct dns_plan *plan, struct error *e) {
        int r = plan->action == DNS_SURGE     ? surge(k, pods, plan, e)
                : plan->action == DNS_ADOPT   ? adopt(k, pods, plan->pod, e)
                : plan->action == DNS_ABANDON ? abandon(k, pods, plan->pod, e)
                : plan->action == DNS_EVICT   ? evict(k, plan->pod, e)
                                              : 0;

        if (r == -EEXIST || r == -ENOENT) /* another master was faster */
                r = 0;
        if (r >= 0)
                describe(plan, e);
        return r;
}

static void withdraw(struct kube *k, const struct dns_pod *pod) {
        const struct kube_ref ref = pod_ref(pod->name);
        CLEANUP(jread_decref) json_t *patch = NULL;
        struct error unused;

        patch = json_pack("{s:{s:s}, s:{s:[{s:s, s:s, s:s}]}}", "metadata", "uid", pod->uid, "status",
                          "conditions", "type", "Ready", "status", "False", "reason", "Terminating");
        if (patch)
                (void)kube_patch_status(k, &ref, patch, &unused);
}

void dns_withdraw_drained(struct kube *k, const struct dns_pods *pods) {
        for (size_t i = 0; i < pods->n; i++)
                if (dns_is_drained(pods, &pods->v[i], time(NULL)))
                        withdraw(k, &pods->v[i]);
}

/* ---- evacuation ---- */

static int load_nodes(struct kube *k, const struct dns_pods *pods, const char *node, json_t **ret,
                      struct error *e) {
        const enum dns_scope scope = dns_evacuate_scope(pods, node);
        int r;

        if (scope == DNS_NO_NODE)
                return 0;
        if ((r = dns_nodes_load(k, pods, node, ret, e)) < 0)
                return r;
        /* A pod stays on a node that is down, so each pass of the drain would list all Nodes. */
        if (scope == DNS_OWN_NODE || !dns_node_parse(json_array_get(*ret, 0)).ready)
                return 0;
        json_decref(TAKE_PTR(*ret));
        return dns_nodes_load(k, pods, NULL, ret, e);
}

int dns_evacuate_step(struct kube *k, const char *node, struct error *e) {
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        CLEANUP(jread_decref) json_t *nodes = NULL;
        struct dns_plan plan;
        int r;

        if ((r = dns_pods_load(k, &pods, e)) < 0 || (r = load_nodes(k, &pods, node, &nodes, e)) < 0)
                return r;
        dns_withdraw_drained(k, &pods);
        plan = dns_plan_evacuate(&pods, nodes, node, time(NULL));
        r = dns_perform(k, &pods, &plan, e);
        /* A budget protects even a pod that is not ready, and a broken CoreDNS would never satisfy it. */
        if (r < 0 && plan.action == DNS_EVICT && dns_is_down(&pods))
                return DNS_DONE;
        return r < 0 ? r : (int)plan.action;
}

static int cordon(struct kube *k, const char *node, struct error *e) {
        CLEANUP(jread_decref) json_t *patch = json_pack("{s:{s:b}}", "spec", "unschedulable", true);
        const struct kube_ref ref = { "v1", "Node", NULL, node };

        return patch ? kube_patch(k, &ref, KUBE_PATCH_MERGE, patch, NULL, e) : error_memory(e);
}

/* Returns DNS_DONE, or another value with the reason in *e. */
static int evacuate(struct kube *k, const char *node, const char *prefix, struct error *e) {
        struct waiting w = wait_begin(DNS_EVACUATE_S * UINT64_C(1000000), PAUSE_MS);
        char last[sizeof e->message] = "";
        int r;

        while ((r = dns_evacuate_step(k, node, e)) > 0 && r != DNS_STAYS && wait_more(&w)) {
                bool first = !*last;

                if (strcmp(last, e->message) != 0)
                        clean_line(stdout, "%s %s", prefix, e->message);
                fflush(stdout);
                memcpy(last, e->message, sizeof last);
                if (first && (r = cordon(k, node, e)) < 0)
                        break;
        }
        return r;
}

void dns_evacuate_removed(const char *node, const char *prefix) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        struct error e;

        if (kube_open(KUBE_ADMIN_CONF, NULL, &k, &e) < 0)
                return;
        /* A cluster whose API does not answer is reported by the removal itself, so try only once. */
        kube_limits(k, CALL_MS, 0);
        if (dns_pods_load(k, &pods, &e) < 0)
                return;
        kube_limits(k, CALL_MS, 2 * CALL_MS);
        if (evacuate(k, node, prefix, &e) != DNS_DONE)
                clean_line(stdout, "%s CoreDNS is still on %s: %s", prefix, node, e.message);
}

/* Returns true while the rolling update continues. */
static bool follow_rollout(struct kube *k) {
        const struct kube_ref ref = { "apps/v1", "Deployment", DNS_NAMESPACE, "coredns" };
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        CLEANUP(jread_decref) json_t *deployment = NULL;
        struct error e;

        if (kube_get(k, &ref, &deployment, &e) < 0 || dns_pods_load(k, &pods, &e) < 0)
                return false;
        dns_withdraw_drained(k, &pods);
        return dns_is_rolling(&pods, deployment);
}

void dns_await_rollout(struct kube *k) {
        struct waiting w = wait_begin(DNS_START_S * UINT64_C(1000000), PAUSE_MS);

        while (follow_rollout(k) && wait_more(&w))
                ;
}
