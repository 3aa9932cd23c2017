/* The placement rules for CoreDNS: the next step that spreads its pods over two nodes, or moves them off one.
 * Pure. All state is in the pods, so any master can continue a move that another one began. */
#ifndef AGENT_DNS_PLAN_H
#define AGENT_DNS_PLAN_H

#include "agent/failover/dns/pods.h"

enum {
        DNS_SCHEDULE_S = 10,       /* how long a surge pod may be unschedulable */
        DNS_START_S = 120,         /* how long a pod may need to become ready, including the image pull */
        DNS_SPREAD_RETRY_S = 600,  /* pause after a failed move */
        DNS_EVACUATE_RETRY_S = 60, /* the same for an evacuation, which uses its fallback meanwhile */
        DNS_DRAIN_S = 2,           /* for the queries in flight to a deleted pod, which exits after 5 s */
};

enum dns_action {
        DNS_DONE,        /* nothing is left to do */
        DNS_WAIT,        /* for `pod` to start */
        DNS_TERMINATING, /* only `pod` is left on the node, and it has been replaced or evicted */
        DNS_SURGE,       /* create a surge pod that replaces `pod`, on any node except `avoid` */
        DNS_ADOPT,       /* hand the surge pod `pod` over to its ReplicaSet */
        DNS_ABANDON,     /* delete the surge pod `pod`, which did not become ready */
        DNS_EVICT,       /* evict `pod` without a replacement: another node has a ready pod, or none has */
        DNS_CORDON, /* like DNS_EVICT, but the caller must cordon the node first, or the pod would return */
        DNS_STAYS,  /* `pod` cannot move, and no other node has a ready pod */
};

/* Pointers are borrowed from the arguments of the function that returned the plan. */
struct dns_plan {
        enum dns_action action;
        const struct dns_pod *pod;
        const char *avoid[2]; /* node names; NULL or "": unused */
};

/* Returns true if no pod is ready. */
bool dns_is_down(const struct dns_pods *pods);
/* Returns false if dns_plan_spread() would return DNS_DONE for any set of nodes. */
bool dns_needs_spreading(const struct dns_pods *pods);
/* Plans to have ready pods on two nodes. `nodes` is the array of Node objects. `busy` is the node that holds
 * the maintenance lock, or "". Never returns DNS_TERMINATING, DNS_EVICT, DNS_CORDON or DNS_STAYS. */
struct dns_plan dns_plan_spread(const struct dns_pods *pods, const json_t *nodes, const char *busy,
                                time_t now);
/* Plans to have no pod on `node`. Returns DNS_DONE, too, if the node is not ready, or if no cordon keeps
 * pods off it and the cluster has no ready pod, because no lookup depends on the node then. */
struct dns_plan dns_plan_evacuate(const struct dns_pods *pods, const json_t *nodes, const char *node,
                                  time_t now);

/* The Nodes that a plan depends on. The list of all is large in a large cluster. */
enum dns_scope { DNS_NO_NODE, DNS_OWN_NODE /* the evacuated one */, DNS_ALL_NODES };
enum dns_scope dns_spread_scope(const struct dns_pods *pods);
enum dns_scope dns_evacuate_scope(const struct dns_pods *pods, const char *node);

/* Checks whether a terminating pod gets no new clients any more, but still counts as serving. */
bool dns_is_drained(const struct dns_pods *pods, const struct dns_pod *pod, time_t now);

/* Checks whether a rolling update of the Deployment still has to stop pods that may answer queries. */
bool dns_is_rolling(const struct dns_pods *pods, const json_t *deployment);

#endif
