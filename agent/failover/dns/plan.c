#include "agent/failover/dns/plan.h"
#include "agent/base/common/jread.h"

#define FOREACH_POD(p, pods) for (const struct dns_pod *(p) = (pods)->v; (p) < (pods)->v + (pods)->n; (p)++)

static struct dns_plan step(enum dns_action action, const struct dns_pod *pod) {
        return (struct dns_plan){ .action = action, .pod = pod };
}

/* Finds a ready pod on a node other than `except`. */
static const struct dns_pod *ready_pod(const struct dns_pods *pods, const char *except) {
        FOREACH_POD(p, pods) {
                if (p->ready && strcmp(p->node, except) != 0)
                        return p;
        }
        return NULL;
}

static const struct dns_pod *surge_pod(const struct dns_pods *pods) {
        FOREACH_POD(p, pods) {
                if (*p->replaces && !p->terminating)
                        return p;
        }
        return NULL;
}

/* Treats a deleted node as not ready. */
static struct dns_node node_named(const json_t *nodes, const char *name) {
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                struct dns_node n = dns_node_parse(json_array_get(nodes, i));

                if (!strcmp(n.name, name))
                        return n;
        }
        return (struct dns_node){ .name = name };
}

static struct dns_plan continue_move(const struct dns_pod *surge, time_t now) {
        if (surge->ready)
                return step(DNS_ADOPT, surge);
        if (now - surge->created > (surge->unschedulable ? DNS_SCHEDULE_S : DNS_START_S))
                return step(DNS_ABANDON, surge);
        return step(DNS_WAIT, surge);
}

/* Checks whether a surge pod has a node to go to. After a failed move, only a node that has become ready
 * since then counts, until `retry_s` has passed. */
static bool has_target(const struct dns_pods *pods, const json_t *nodes, const struct dns_plan *plan,
                       time_t now, time_t retry_s) {
        time_t failed = 0;

        FOREACH_POD(p, pods) {
                /* The pod's kubelet can write that time too, and one in the far future would never expire. */
                if (p->move_failed > failed && llabs(now - p->move_failed) < retry_s)
                        failed = p->move_failed;
        }
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *object = json_array_get(nodes, i);
                struct dns_node n = dns_node_parse(object);

                if (strcmp(n.name, plan->avoid[0]) != 0 && strcmp(n.name, plan->avoid[1]) != 0 &&
                    (!failed || n.ready_since > failed) && dns_node_accepts(object, plan->pod))
                        return true;
        }
        return false;
}

bool dns_is_down(const struct dns_pods *pods) {
        return !ready_pod(pods, "");
}

bool dns_needs_spreading(const struct dns_pods *pods) {
        const struct dns_pod *first = ready_pod(pods, "");

        return surge_pod(pods) || (pods->n > 1 && first && !ready_pod(pods, first->node));
}

/* Finds a pod that Kubernetes is still starting, or one that shows a rollout in progress. Either may spread
 * the pods without any help. */
static const struct dns_pod *unsettled_pod(const struct dns_pods *pods, const json_t *nodes,
                                           const struct dns_pod *kept, time_t now) {
        FOREACH_POD(p, pods) {
                bool lost = *p->node && !node_named(nodes, p->node).ready;

                if (!p->terminating && !lost &&
                    (strcmp(p->replica_set, kept->replica_set) != 0 ||
                     (!p->ready && now - p->created < DNS_START_S)))
                        return p;
        }
        return NULL;
}

/* Prefers a pod on a failed node, which Kubernetes would replace only after five minutes. */
static const struct dns_pod *pod_to_spread(const struct dns_pods *pods, const json_t *nodes,
                                           const struct dns_pod *kept) {
        const struct dns_pod *second = NULL;

        FOREACH_POD(p, pods) {
                if (p == kept || p->terminating || !*p->replica_set || !*p->node)
                        continue;
                if (!node_named(nodes, p->node).ready)
                        return p;
                if (p->ready)
                        second = p;
        }
        return second;
}

struct dns_plan dns_plan_spread(const struct dns_pods *pods, const json_t *nodes, const char *busy,
                                time_t now) {
        const struct dns_pod *kept = ready_pod(pods, ""), *p;
        struct dns_plan plan;

        if ((p = surge_pod(pods)))
                return continue_move(p, now);
        if (!dns_needs_spreading(pods))
                return step(DNS_DONE, NULL);
        if ((p = unsettled_pod(pods, nodes, kept, now)))
                return step(DNS_WAIT, p);
        plan = (struct dns_plan){ DNS_SURGE, pod_to_spread(pods, nodes, kept), { kept->node, busy } };
        return plan.pod && has_target(pods, nodes, &plan, now, DNS_SPREAD_RETRY_S) ? plan
                                                                                   : step(DNS_DONE, NULL);
}

/* Finds a movable pod on the node. Terminating pods come last: the next move need not wait for them. */
static const struct dns_pod *pod_on(const struct dns_pods *pods, const char *node) {
        const struct dns_pod *terminating = NULL;

        FOREACH_POD(p, pods) {
                if (!*p->replica_set || strcmp(p->node, node) != 0)
                        continue;
                if (!p->terminating)
                        return p;
                terminating = p;
        }
        return terminating;
}

/* No lookup depends on the pod. But it may become ready, and a drain must leave nothing behind. A pod that
 * tolerates the cordon would return, and be evicted again. */
static struct dns_plan plan_without_ready_pod(const struct dns_pod *p, const struct dns_node *self) {
        if (!p || !self->cordoned || dns_tolerates_cordon(p))
                return step(DNS_DONE, NULL);
        return step(p->terminating ? DNS_TERMINATING : DNS_EVICT, p);
}

struct dns_plan dns_plan_evacuate(const struct dns_pods *pods, const json_t *nodes, const char *node,
                                  time_t now) {
        const struct dns_pod *p = pod_on(pods, node), *surge = surge_pod(pods);
        struct dns_plan plan = { DNS_SURGE, p, { node, "" } };
        struct dns_node self = node_named(nodes, node);

        if (!self.ready)
                return step(DNS_DONE, NULL);
        if (dns_is_down(pods))
                return plan_without_ready_pod(p, &self);
        if (surge && (p || !*surge->node)) /* an unscheduled surge pod may still land on this node */
                return continue_move(surge, now);
        if (!p || p->terminating)
                return step(p ? DNS_TERMINATING : DNS_DONE, p);
        if (has_target(pods, nodes, &plan, now, DNS_EVACUATE_RETRY_S))
                return plan;
        if (!ready_pod(pods, node))
                return step(DNS_STAYS, p);
        return step(self.cordoned ? DNS_EVICT : DNS_CORDON, p);
}

enum dns_scope dns_spread_scope(const struct dns_pods *pods) {
        return dns_needs_spreading(pods) && !surge_pod(pods) ? DNS_ALL_NODES : DNS_NO_NODE;
}

enum dns_scope dns_evacuate_scope(const struct dns_pods *pods, const char *node) {
        const struct dns_pod *p = pod_on(pods, node), *surge = surge_pod(pods);

        if (!p && !surge)
                return DNS_NO_NODE;
        return surge || p->terminating || dns_is_down(pods) ? DNS_OWN_NODE : DNS_ALL_NODES;
}

bool dns_is_drained(const struct dns_pods *pods, const struct dns_pod *pod, time_t now) {
        /* Without a ready pod, kube-proxy uses the terminating ones. */
        return pod->terminating && pod->serving && now - pod->deleted >= DNS_DRAIN_S && ready_pod(pods, "");
}

bool dns_is_rolling(const struct dns_pods *pods, const json_t *deployment) {
        const json_t *status = json_object_get(deployment, "status");
        bool rolling = json_int(status, "observedGeneration") <
                               json_int(json_object_get(deployment, "metadata"), "generation") ||
                       json_int(status, "updatedReplicas") < json_int(status, "replicas");

        FOREACH_POD(p, pods) {
                rolling |= p->terminating;
        }
        return rolling && ready_pod(pods, "");
}
