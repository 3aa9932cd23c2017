/* The schedule and the results of the reads with which a master tries its own API server's path to etcd.
 * /readyz is too slow for that: it asks etcd once a second, waits 2 s, and answers from a cache in between.
 * Pure: the caller makes the requests (probe_reads.h). Times are as in decision/since.h.
 *
 * A read also stalls during an election in etcd. So a master that sees another one stall reads at once, and
 * reports whether that was quick. Only then is the fault local (decision/roles.h). */
#ifndef AGENT_HEALTH_READS_H
#define AGENT_HEALTH_READS_H

#include "agent/failover/health/takeover.h"

#define READS_LEASE "triarch-node-loss-probe" /* in kube-system */

/* One request may be lost for a reason of its own, so further ones follow while it waits. */
enum { READS_PENDING = 3, READS_TIMEOUT_US = 2900000 };
constexpr uint32_t READS_LATE_US = 400000; /* the default, and the minimum */
/* Stalls that end closer together may have one cause: after an election, each etcd member repeats a read
 * within 0.5 s. */
enum { READS_SPREAD_US = 1200000 };

enum read_result {
        READ_COMPLETED,
        READ_FAILED,  /* it timed out, or the server could not get the object */
        READ_DOWN,    /* the connection failed, which the health checks find */
        READ_REFUSED, /* the server did not try, as without the permission */
};
struct reads {                         /* set the first field, and zero the rest */
        uint32_t late_us;              /* a read that takes this long is not quick */
        uint64_t waiting_us;           /* the start of the first read since the last one that completed */
        uint64_t long_wait_us;         /* the last time that this was a second ago or more */
        uint64_t started_us, quick_us; /* the start of the last read, and of the last one that was quick */
        uint64_t asked_us;             /* since when another master's reads stall */
        uint64_t paused_until_us;
        bool slow; /* the last read that completed was not quick */
};

struct reads_actions {
        bool start;
        uint64_t next_us; /* when to call reads_step() again */
};
/* Returns what to do now for the member at `self`. Call it also after each result and each report. */
struct reads_actions reads_step(struct reads *r, const struct takeover *t, size_t self, uint64_t now_us);
/* Records a result. Unless that is READ_FAILED, the caller must cancel the other pending reads. */
void reads_result(struct reads *r, enum read_result result, uint64_t started_us, uint64_t now_us);

/* Tells whether no read has completed for late_us. */
bool reads_are_late(const struct reads *r, uint64_t now_us);
/* Tells whether the server has refused a read, and none has completed since. It is only for reports. */
bool reads_are_refused(const struct reads *r);
/* Tells whether the member at the position `node` has just shown that its API server can read. */
bool reads_are_quick_on(const struct takeover *t, size_t node);
/* Returns this member's state for its report. */
enum takeover_reads reads_state(const struct reads *r, uint64_t now_us);

#endif
