/* The health state machine of this node. It takes check results and the time, and yields a health status
 * (`class`) with a reason. It uses no clock, socket, log or malloc. Times are microseconds on one
 * monotonic clock.
 *
 * Each check has its own status, and the node's status is the worst of them. `published` is the status
 * that other nodes see, after damping:
 * - Hard local faults (connection refused, link down) are published immediately.
 * - Other faults are published once they have persisted (a count or a duration, see the table in
 *   checks.c), but not during the cooldown (`rest`) after a health-triggered VIP move. This prevents
 *   flapping.
 * - A better status is published after its hold time, even during the cooldown, because a recovered node
 *   must be available to take over after a hard fault.
 * - If the masters exchange measurements, the VIP owner is gated: a fault that other masters may share
 *   stays `pending` until health_concede() (docs/health.md).
 * An unknown status, as at startup, counts as degraded. */
#ifndef AGENT_HEALTH_CHECKS_H
#define AGENT_HEALTH_CHECKS_H

#include "vrrp/protocol/fsm.h"

enum health_check {
        HEALTH_API_SERVER,
        HEALTH_ETCD,
        HEALTH_CLOCK,
        HEALTH_KUBELET,
        HEALTH_LINK,
        HEALTH_CHECKS,
};
enum health_outcome {
        HEALTH_UNKNOWN, /* not probed yet, or a certificate file does not exist yet */
        HEALTH_OK,
        HEALTH_MARGINAL, /* not a fault, but does not clear one (clock offset above half the limit) */
        HEALTH_REFUSED,  /* connection refused */
        HEALTH_TIMEOUT,
        HEALTH_ERROR,  /* unhealthy response */
        HEALTH_OFFSET, /* the clock offset exceeds the limit */
        HEALTH_UNSYNCHRONISED,
        HEALTH_DOWN,
        HEALTH_OUTCOMES,
};

struct health_result { /* the result of one probe */
        enum health_outcome outcome;
        const char *detail;  /* borrowed: valid during the call */
        uint64_t started_us; /* when the probe was sent */
        uint32_t took_us;
};

struct health_times {
        uint64_t etcd_us, clock_us, kubelet_us;        /* minimum duration of a fault */
        uint64_t hold_shared_us, hold_clock_us;        /* hold time of a better status */
        uint64_t rest_us, rest_max_us, rest_window_us; /* cooldown after a move, see health_moved() */
};
struct health_params {
        bool enabled[HEALTH_CHECKS];
        unsigned fall, rise;  /* apiServer: consecutive timeouts or errors; consecutive successes */
        uint32_t interval_us; /* advertisement interval; the hold time after a hard fault is 5 of these */
        double max_offset_s;  /* limit of the clock offset */
        struct health_times times;
};
extern const struct health_times health_times_default;

enum { HEALTH_REASON = 256, HEALTH_MOVES = 8 };
struct health_item {
        enum vrrp_class class;
        bool known, hard;             /* hard: `class` was caused by a hard local fault */
        enum health_outcome last;     /* outcome of the last result */
        unsigned same_n, bad_n, ok_n; /* consecutive results: same outcome, faulty, good */
        uint64_t bad_since_us, better_since_us, changed_us, last_us; /* VRRP_NEVER: not set */
        enum vrrp_class better;     /* status measured since better_since_us */
        char detail[HEALTH_REASON]; /* of the last result */
        char reason[HEALTH_REASON]; /* reason for `class` */
};
struct health_pending {        /* confirmed faults that the gate withholds */
        enum vrrp_class class; /* VRRP_HEALTHY: nothing is pending */
        uint64_t since_us;
        unsigned checks,
                timeouts; /* bits 1 << enum health_check; timeouts: the checks that currently time out */
};
struct health {
        struct health_params params;
        struct health_item item[HEALTH_CHECKS];
        enum vrrp_class class;      /* status of the worst check */
        enum vrrp_class published;  /* status that other nodes see */
        char reason[HEALTH_REASON]; /* for `published`, such as "apiServer: connection refused" */
        uint64_t deadline_us;       /* when to call health_tick(), or VRRP_NEVER */
        uint64_t rest_until_us, moves_us[HEALTH_MOVES]; /* ring buffer of recent health-triggered moves */
        unsigned n_moves;
        bool gated;
        struct health_pending pending;
};

void health_init(struct health *h, const struct health_params *p, uint64_t now_us);
/* Records one result. Returns true if the published status changed. `detail` is copied, truncated to fit,
 * and with everything but printable ASCII replaced. */
bool health_report(struct health *h, enum health_check c, enum health_outcome o, const char *detail,
                   uint64_t now_us);
/* Reevaluates the checks; call it at deadline_us. Returns true if the published status changed. */
bool health_tick(struct health *h, uint64_t now_us);
/* Turns the gate on or off. Turning it off publishes pending faults immediately. Returns true if the
 * published status changed. */
bool health_gate(struct health *h, bool on, uint64_t now_us);
/* Publishes the pending faults, because another master has been measured as healthier. Returns true if a
 * fault was pending. */
bool health_concede(struct health *h);
/* Starts the cooldown after the VIP has moved to or from this node for health reasons. */
void health_moved(struct health *h, uint64_t now_us);

const char *health_check_name(enum health_check c);     /* "apiServer" */
const char *health_outcome_name(enum health_outcome o); /* "refused" */
const char *health_class_name(enum vrrp_class c);       /* "healthy" */

#endif
