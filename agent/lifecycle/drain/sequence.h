/* The sequence that takes a node out for planned work and brings it back. Masters, workers and removals all
 * follow it:
 *
 *   1. sequence_may_leave()   wait until rule.h lets the node leave
 *   2.                        a master acquires the maintenance lock
 *   3. sequence_leave()       ask again, and record the node as out (absence.h)
 *   4. drain_node()           if the work needs it: cordon, evict, and wait for the volumes (evict.h)
 *   5. sequence_renew()       during the work
 *   6. drain_end(), and then sequence_return()
 *
 * The node that wants to leave does the waiting, so the last node of an operation waits for nothing. Each
 * call returns within seconds, and may be repeated by another process. */
#ifndef AGENT_DRAIN_SEQUENCE_H
#define AGENT_DRAIN_SEQUENCE_H

#include "agent/base/clients/etcd.h"
#include "agent/lifecycle/drain/evict.h"
#include "agent/lifecycle/drain/replicas.h"

struct sequence_memory { /* what a process remembers between the calls; initially zero */
        struct rule_memory rule;
        int64_t ticket;  /* as in struct absence */
        int64_t rest_us; /* until when `reason` is reused */
        bool waits;      /* the last call failed because of the rule, and not because of etcd */
        bool warned;
        char reason[801];
        char warning[1024]; /* for the caller to show and clear */
};

struct sequence { /* all pointers are borrowed */
        struct kube *kube;
        const struct etcd_client *etcd;
        struct sequence_node *nodes;
        size_t n_nodes;
        int64_t batch;         /* as in struct absence */
        int64_t timeout_us;    /* the limit of step 1; 0: RULE_LIMIT_S, and none while a master is out */
        bool removal, repairs; /* as in struct absence and struct rule_facts */
        struct sequence_memory *memory;
};

enum { SEQUENCE_NO_WAIT_US = 1 }; /* the timeout_us of a repair */

/* Parses the value of --application-timeout into a timeout_us, unless `text` is NULL. Pure. */
[[nodiscard]] int sequence_parse_timeout(const char *text, int64_t *ret_us, struct error *e);

/* Both return true when the step is complete, or false with the reason for waiting in *e. sequence_leave()
 * includes step 1. */
[[nodiscard]] bool sequence_may_leave(const struct sequence *s, struct error *e);
[[nodiscard]] bool sequence_leave(const struct sequence *s, struct error *e);
/* Returns true, with a warning in *ret, if the node would have to wait now. Changes nothing. */
[[nodiscard]] bool sequence_preview(struct kube *k, const struct etcd_client *etcd, const char *node,
                                    int64_t timeout_us, struct error *ret);

/* Both do nothing unless that node is in the record. `node` NULL means any batch of workers. Errors are as in
 * etcd.h. */
[[nodiscard]] int sequence_renew(const struct etcd_client *etcd, const char *node, struct error *e);
[[nodiscard]] int sequence_return(const struct etcd_client *etcd, const char *node, int64_t stale_before_s,
                                  struct error *e);

#endif
