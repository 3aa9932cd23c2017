/* The schedule and the results of the probes with which a member tries the API servers as a client does.
 * Pure: the caller makes the requests (probe_takeover.h).
 *
 * A probe costs about 3 ms of processor time. So normally the VIP and etcd's leader are probed every 2 s,
 * the own node IP every 5 s, and the others every 10 s. While any member reports a failure or waits for the
 * VIP, all probe everything every second. */
#ifndef AGENT_HEALTH_USABILITY_PROBES_H
#define AGENT_HEALTH_USABILITY_PROBES_H

#include "agent/failover/health/takeover.h"

/* A target is a position in the member list, or the VIP. */
enum { USABILITY_VIP = VRRP_LIST_MEMBERS, USABILITY_TARGETS };
constexpr uint32_t USABILITY_TIMEOUT_US = 2500000; /* the default, and the minimum */

struct usability_probes { /* set the first two fields, and zero the rest, also when the member list changes */
        uint32_t timeout_us;
        /* This machine is known to have a route to the VIP, or the VIP has answered before. Until then, the
         * holder's node IP takes the place of the VIP. */
        bool reaches_vip;
        /* Clients use a load balancer on the holder, which may send a request to any master. The caller tries
         * only a handshake there, and the holder's node IP stands for the rest. */
        enum { BALANCER_NONE, BALANCER_ACCEPTS, BALANCER_FAILS } balancer;
        uint64_t holder; /* to which v[USABILITY_VIP] belongs */
        struct usability_probe {
                bool pending;
                uint64_t started_us; /* 0: never, or reset */
                enum takeover_answer answer;
        } v[USABILITY_TARGETS];
};

struct usability_actions { /* bits 1 << target; reset first, then start */
        unsigned reset, start;
};
/* Returns what to do now, and expects a result for each probe that it starts and does not reset. `self` is
 * this member's position. Call it in each round, and after each result and each report. */
struct usability_actions usability_probes_step(struct usability_probes *p, const struct takeover *t,
                                               size_t self, uint64_t now_us);
/* Records READY, a failure, or NONE if the probe could not be made. */
void usability_probes_result(struct usability_probes *p, size_t target, enum takeover_answer answer,
                             uint64_t now_us);
/* Returns this member's answers for its report. */
struct takeover_answers usability_probes_answers(const struct usability_probes *p, const struct takeover *t,
                                                 uint64_t now_us);

#endif
