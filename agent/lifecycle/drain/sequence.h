/* The sequence that takes a node out for planned work and brings it back. Masters, workers and removals all
 * follow it:
 *
 *   1. sequence_may_leave()   wait until the previous node and its applications are back, and for
 *                             replicas that recover from another outage (recovering.h)
 *   2.                        a master acquires the maintenance lock
 *   3. sequence_leave()       record the applications that are ready on the node (absence.h)
 *   4. drain_node()           if the work needs it: cordon, evict, and wait for the volumes (evict.h)
 *   5. sequence_renew()       during the work
 *   6. drain_end(), and then sequence_return()
 *
 * The node that wants to leave does the waiting, so the last node of an operation waits for nothing. A node
 * without ready applications neither waits nor is recorded. Each call returns within seconds, and may be
 * repeated by another process. */
#ifndef AGENT_DRAIN_SEQUENCE_H
#define AGENT_DRAIN_SEQUENCE_H

#include "agent/base/clients/etcd.h"
#include "agent/lifecycle/drain/absence.h"
#include "agent/lifecycle/drain/evict.h"

struct sequence_node {
        const char *name;
        bool drains;
        bool postponed; /* set by sequence_leave(): it must wait for a later batch. Never the first node */
};

/* What a process remembers between the calls. Initially zero. */
struct sequence_memory {
        struct sequence_record { /* about one revision of the previous node's record */
                uint64_t revision;
                size_t back;        /* its first applications have been seen to be back */
                bool passed;        /* the wait for it is over */
                char missing[801];  /* the result of the last check */
                int64_t recheck_us; /* until when that result is reused */
        } record;
        struct sequence_recovery { /* about the wait for a pod of recovering.h */
                int64_t since_us;  /* 0: it has not begun */
                bool warned;       /* that it has reached its limit */
        } recovery;
        int64_t waiting_us; /* since when this process waits; otherwise 0 */
        int64_t failing_us; /* since when the applications cannot be read; otherwise 0 */
        char warning[1024]; /* for the caller to show and clear */
};

struct sequence { /* all pointers are borrowed */
        struct kube *kube;
        const struct etcd_client *etcd;
        struct sequence_node *nodes;
        size_t n_nodes;
        int64_t batch;      /* as in struct absence */
        int64_t timeout_us; /* the limit of step 1; 0: ABSENCE_TIMEOUT_S, and none while a node is out */
        bool repairs;       /* the node is unhealthy, so an API that fails does not delay it */
        struct sequence_memory *memory;
};

enum { SEQUENCE_NO_WAIT_US = 1 }; /* the timeout_us of a repair */

/* Parses the value of --application-timeout into a timeout_us, unless `text` is NULL. Pure. */
int sequence_parse_timeout(const char *text, int64_t *ret_us, struct error *e);

/* Both return true when the step is complete, or false with the reason for waiting in *e. sequence_leave()
 * includes step 1. */
bool sequence_may_leave(const struct sequence *s, struct error *e);
bool sequence_leave(const struct sequence *s, struct error *e);

/* Both do nothing unless that node is recorded as out. `node` NULL means any batch of workers. Errors are as
 * in etcd.h. */
int sequence_renew(const struct etcd_client *etcd, const char *node, struct error *e);
int sequence_return(const struct etcd_client *etcd, const char *node, int64_t stale_before_s,
                    struct error *e);

#endif
