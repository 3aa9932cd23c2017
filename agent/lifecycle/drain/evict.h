/* The drain of a node: step 4 of sequence.h. Its state is in the Node's annotations. Each call does what is
 * possible now, and returns within seconds. Errors are as in kube.h. */
#ifndef AGENT_DRAIN_EVICT_H
#define AGENT_DRAIN_EVICT_H

#include "agent/base/clients/kube.h"

#define DRAIN_MARK     "triarch.dev/cordoned"      /* annotation: triarch set the cordon, and removes it */
#define DRAIN_SINCE    "triarch.dev/drained-since" /* pods that are created later stay */
#define DRAIN_UNMOUNT  "triarch.dev/unmounting-since"
#define DRAIN_STOPPING "triarch.dev/stopping-at" /* one pod, while another was blocked */

enum {
        DRAIN_LIMIT_S = 900, /* after which a rollout gives up, unless a pod is within its grace period */
        DRAIN_GRACE_MAX_S = 86400, /* a tenant's grace periods cannot extend the drain beyond this */
        DRAIN_UNMOUNT_S = 120,     /* the wait for the volumes, after the pods are gone */
};
/* Returns the limit, which a longer --application-timeout raises. Pure. */
time_t drain_limit_s(int64_t timeout_us);

struct drain_report {    /* initially zero */
        time_t deadline; /* when a rollout gives up, by the pods as they are now; 0: they were not listed */
        char warning[512];
};

struct drain {
        const char *node;
        const char *reason; /* value of DRAIN_MARK, such as "upgrade" */
        bool no_eviction;   /* delete the pods, including those without a controller; storage pods last */
        bool deletes_bare;  /* also evict the pods without a controller, within their budgets */
        bool moves_dns;     /* move CoreDNS by agent/failover/dns/move.h instead of evicting it */
        int64_t timeout_us; /* for drain_limit_s() */
        struct drain_report *report; /* may be NULL */
};

/* Cordons the node without evicting anything. */
[[nodiscard]] int drain_cordon(struct kube *k, const struct drain *d, struct error *e);
/* Cordons the node and evicts its pods. Returns 1 when no pod has to go any more and their volumes are
 * unmounted, or 0 with what it waits for in *e. CoreDNS pods that cannot move stay on the node. */
[[nodiscard]] int drain_node(struct kube *k, const struct drain *d, struct error *e);
/* Uncordons the node, unless the operator cordoned it. */
[[nodiscard]] int drain_end(struct kube *k, const char *name, struct error *e);

#endif
