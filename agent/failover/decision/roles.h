/* The rule for a master's two other roles: it may lead etcd, and its API server is an endpoint of the
 * `kubernetes` Service. Pure. Times are as in since.h.
 *
 * As with the VIP, a master gives a role up by itself, and only to members that are better by the same ranks
 * and votes. So a fault that all share changes nothing, and neither does a master without an agent.
 *
 * A client of client-go's leader election exits after 10 s without a write, so one verdict is fast: an API
 * server is "stuck" if its reads stall for seconds while another master's are quick (reads.h). Overload, a
 * start and planned work are left to the slower rules.
 *
 * An endpoint goes in three steps, which the TAKEOVER message connects: the master states its fault; another
 * master withdraws the endpoint, and confirms that; the first one aborts its connections. */
#ifndef AGENT_DECISION_ROLES_H
#define AGENT_DECISION_ROLES_H

#include "agent/failover/decision/diversion.h"
#include "agent/failover/decision/reset_pause.h"
#include "agent/failover/health/etcd_disk.h"

enum { KUBE_PROXY_US = 1000000 }; /* kube-proxy updates its rules once a second */

struct roles { /* starts zeroed */
        /* The results of roles_step(): */
        uint64_t successor;             /* transfer etcd's leadership to this member; 0: keep it */
        enum role_fault leader_fault;   /* the reason for the last successor */
        enum role_fault endpoint_fault; /* why pods must leave this API server */
        bool aborts;                    /* abort their connections: they can connect elsewhere by now */
        bool stuck;                     /* the VIP and the pods must leave this API server at once */
        bool diverts; /* it may be stuck: send the VIP's new connections to the quick ones */
        struct diversion diversion;
        bool very_slow_disk;     /* the disk is so slow that clients notice it */
        uint16_t usual_fsync_ms; /* of a majority of the others; 0 unless the local fsync is slow */

        /* Since when: */
        uint64_t slow_since_us;         /* the disk is much slower than those of the others */
        uint64_t disk_changed_since_us; /* the measurements contradict very_slow_disk */
        uint64_t drops_since_us;        /* this member loses packets, and another one could lead */
        uint64_t stalls_since_us;       /* the reads are late or slow */
        uint64_t alone_since_us;        /* no read completes, but those of another master do */
        uint64_t unusable_since_us;     /* the API server has a fault, and another one serves */
        uint64_t withdrawn_since_us;    /* another master confirms that it has withdrawn this endpoint */

        /* The last time that: */
        uint64_t busy_us;         /* planned work loaded this master or its disk */
        uint64_t shared_slow_us;  /* the leader's disk was slow, or this one was slow but no exception */
        uint64_t other_served_us; /* another API server served while this one had a fault */
        uint64_t withdrew_us;     /* this master had withdrawn the endpoints of all sick members */

        bool refused;              /* the API server refused its last check */
        bool started;              /* it has answered as a started server since it last refused one */
        uint64_t transferred_us;   /* when the last transfer succeeded; 0 once its effect is reviewed */
        uint64_t failed_successor; /* the target of the last transfer, if that failed */
        struct backoff transfers;  /* of etcd's leadership */
        struct reset_pause pause;
};

/* Decides. Call it after health_node_view(). `disk` is zeroed without a local etcd. */
void roles_step(struct roles *r, const struct health_node *n, const struct takeover *t,
                const struct etcd_disk *disk, const struct reads *reads, uint64_t now_us);
/* Returns this member's part of its TAKEOVER message. */
struct takeover_roles roles_report(const struct roles *r, const struct etcd_disk *disk,
                                   const struct reads *reads, uint64_t now_us);
/* Adds a slow disk to the result of the etcd check, which then borrows `text`. */
void roles_amend(const struct roles *r, unsigned fsync_ms, struct health_result *result,
                 char text[HEALTH_REASON]);

/* Records the result of a transfer to `successor`, and starts the pause before the next one. */
enum transfer_result { TRANSFER_DONE, TRANSFER_FAILED, TRANSFER_ELECTION_FAILED };
void roles_transferred(struct roles *r, uint64_t successor, enum transfer_result result, uint64_t now_us);
/* Tells whether this master must keep the member at the position `node` out of the Service. */
bool roles_withdraws(const struct roles *r, const struct takeover *t, size_t node);
/* Records that all such members are out of the Service now. Repeat it every second. */
void roles_withdrew(struct roles *r, uint64_t now_us);

#endif
