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
 * - If the masters exchange measurements, decision/vip.h applies the cooldown instead. The VIP's holder is
 * then gated: it withholds a fault that other masters may share until health_concede(). An unknown status, as
 * at startup, counts as degraded. */
#ifndef AGENT_HEALTH_CHECKS_H
#define AGENT_HEALTH_CHECKS_H

#include "agent/failover/health/fault.h"
#include "vrrp/protocol/fsm.h"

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

enum health_impact { /* of a fault of the API server or etcd */
                     HEALTH_MAJOR,
                     HEALTH_MINOR, /* the server answers, but needs attention */
                     HEALTH_KMS,   /* the API server answers, but its KMS does not */
};
struct health_result { /* the result of one probe */
        enum health_outcome outcome;
        const char *detail;  /* borrowed: valid during the call */
        uint64_t started_us; /* when the probe was sent */
        uint32_t took_us;
        enum health_impact impact;
        unsigned status; /* of an HTTP probe; 0 without a response, or if the probe's own certificate has
                            expired */
        enum health_fault fault; /* HEALTH_FAULT_NONE: the check's general code */
};

struct health_params {
        bool enabled[HEALTH_CHECKS];
        unsigned fall, rise;  /* apiServer: consecutive timeouts or errors; consecutive successes */
        uint32_t interval_us; /* advertisement interval; the hold time after a hard fault is 5 of these */
        double max_offset_s;  /* limit of the clock offset */
        uint32_t timeout_us[HEALTH_CHECKS]; /* of the probes */
};

enum {
        HEALTH_REASON = 256,
        HEALTH_RECOVERY_US = 3000000,       /* hold time of a better status */
        HEALTH_MOVES_WINDOW_US = 300000000, /* older moves of the VIP are forgotten */
};
struct health_item {
        enum vrrp_class class;
        bool known, hard;                /* hard: `class` was caused by a hard local fault */
        enum health_outcome last, fault; /* outcome of the last result, and of the one that set `class` */
        unsigned same_n, bad_n, ok_n;    /* consecutive results: same outcome, faulty, good */
        uint64_t bad_since_us, better_since_us, changed_us, last_us; /* VRRP_NEVER: not set */
        enum vrrp_class better;                     /* status measured since better_since_us */
        char detail[HEALTH_REASON];                 /* of the last result */
        char reason[HEALTH_REASON];                 /* reason for `class` */
        enum health_fault detail_code, reason_code; /* as in struct health_result */
};
struct health {
        struct health_params params;
        struct health_item item[HEALTH_CHECKS];
        enum vrrp_class class;               /* status of the worst check */
        enum vrrp_class published;           /* status that other nodes see */
        char reason[HEALTH_REASON];          /* for `published`, such as "apiServer: connection refused" */
        enum health_fault fault;             /* the code of `reason` */
        uint64_t deadline_us;                /* when to call health_tick(), or VRRP_NEVER */
        uint64_t rest_until_us, moves_us[2]; /* the last health-triggered move, and the one before; 0: none */
        bool repeated;                       /* the last one was at least the third in the window */
        bool exchanges, holds, withheld;
        const char *stay;            /* why a fault is withheld; static */
        char clients[HEALTH_REASON]; /* why clients cannot use the API server, or "" */
        bool unusable;               /* that fault is published */
};

void health_init(struct health *h, const struct health_params *p, uint64_t now_us);
/* Records one result. Returns true if the published status changed. `detail` is copied, truncated to fit,
 * and with everything but printable ASCII replaced. */
bool health_report(struct health *h, enum health_check c, enum health_outcome o, enum health_fault code,
                   const char *detail, uint64_t now_us);
/* Reevaluates the checks; call it at deadline_us. Returns true if the published status changed. */
bool health_tick(struct health *h, uint64_t now_us);
/* Turns the gate on or off. Turning it off publishes withheld faults immediately. */
void health_gate(struct health *h, bool on, uint64_t now_us);
/* Publishes the withheld faults, because another master is better. */
void health_concede(struct health *h, uint64_t now_us);
/* Sets the fault that only clients see ("": none), and the reason for withholding a fault. */
void health_explain(struct health *h, const char *clients, const char *stay, uint64_t now_us);
/* Starts the cooldown after the VIP has moved to or from this node for health reasons. */
void health_moved(struct health *h, uint64_t now_us);

/* Return the status, the outcome, the reason and the code of a check as others see them: unusable for clients
 * fails `apiServer`. */
enum vrrp_class health_check_class(const struct health *h, enum health_check c);
enum health_outcome health_check_outcome(const struct health *h, enum health_check c);
const char *health_check_reason(const struct health *h, enum health_check c);
enum health_fault health_check_fault(const struct health *h, enum health_check c);
/* Returns the length of a detail without its technical end, " (URL)" or " (URL: ERROR)". */
int health_plain_length(const char *detail);

const char *health_check_name(enum health_check c);     /* "apiServer" */
const char *health_outcome_name(enum health_outcome o); /* "refused" */
const char *health_class_name(enum vrrp_class c);       /* "healthy" */

#endif
