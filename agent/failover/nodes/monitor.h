/* One member's work after each round of probes: it exchanges ballots, reads the kubelets' Leases, performs
 * the verdicts and reports them. It sends no request while all nodes answer and none is marked. */
#ifndef AGENT_NODES_MONITOR_H
#define AGENT_NODES_MONITOR_H

#include "agent/base/config/settings.h"
#include "agent/failover/dns/pods.h"
#include "agent/failover/nodes/account.h"
#include "agent/failover/nodes/cache.h"
#include "agent/failover/nodes/grace.h"

struct monitor {
        /* The caller owns these. */
        const struct config *config;
        const struct dns_pods *dns;
        struct kube *kube;  /* with the token of account.h */
        struct kube *admin; /* for the rare cleanup that the account may not do */
        enum loss_access access;
        struct node_grace grace;
        struct cache cache;
        bool rejected; /* set if the account or its objects have to be prepared again */

        int64_t exchanged_ms;               /* when the last successful exchange of ballots began */
        bool used_fallback;                 /* in that exchange */
        bool fallback_works;                /* at the last attempt, while the ConfigMap did not */
        unsigned failures;                  /* consecutive writes of the ConfigMap without a result */
        bool voted;                         /* the stored ballot may name a node */
        int64_t notified_ms, notice_due_ms; /* the last notice; the next one, or 0 */
        size_t next_followed;               /* where the follow-up continues if a round has run out of time */
        size_t next_departing;              /* likewise for the nodes that shut down */
        char logged[sizeof((struct error){ 0 }).message];
};

/* Applies the limit on silent nodes. Returns true if a node has just fallen silent. It may have taken etcd's
 * leader with it, so any other request could delay the verdict. */
bool monitor_assess(struct monitor *m);
/* Needs both clients and a complete cache. */
void monitor_act(struct monitor *m, bool urgent);
/* Fills everything except ret->updated. Equal states have equal bytes. */
void monitor_state(const struct monitor *m, struct loss_state *ret);
/* Logs a line, unless it repeats the previous one. */
void monitor_log(struct monitor *m, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
