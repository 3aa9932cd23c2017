/* The rule by which a master with a fault yields the VIP (docs/health.md). Pure, and without state.
 *
 * It yields to a master that has had a better rank for as long as the cause of its own rank demands, so a
 * shared fault moves nothing. A holder hands the VIP over; a backup publishes that clients cannot use it. The
 * election, not this rule, fills a vacancy, preempts, and replaces a holder that is down or barred.
 *
 * standing.h collects the facts. Times are as in since.h. */
#ifndef AGENT_DECISION_VIP_H
#define AGENT_DECISION_VIP_H

#include "agent/failover/health/rank.h"
#include "vrrp/protocol/fsm.h"
#include "vrrp/protocol/list.h"

enum cause { /* see the table in vip.c */
             CAUSE_CRASH,
             CAUSE_HANG,
             CAUSE_BUSY_HANG,
             CAUSE_STALLS,
             CAUSE_ERROR,
             CAUSE_MINOR,
             CAUSE_KMS,
             CAUSE_NOT_READY, /* the first one that is not a failed local check */
             CAUSE_DROPS,
             CAUSE_REJECTS,
             CAUSE_UNUSABLE_BACKUP,
             CAUSE_LASTING,
             CAUSE_RELAPSES,
             CAUSES,
};
enum proof { /* what a successor must show, apart from a better rank */
             PROOF_NONE,
             PROOF_CHECKS, /* on request, it passes the checks that fail here */
             PROOF_QUICK,  /* it answers the members quickly */
             PROOF_WORKS,  /* it answers them, even if slowly or with interruptions */
             PROOF_STEADY, /* it has no fault, and answers them without interruption */
             PROOFS,
};

struct candidate { /* another member */
        uint64_t id;
        enum rank rank;
        enum vrrp_class class;
        uint8_t priority;
        uint64_t since_us[PROOFS]; /* since when it shows each proof, except for the checks */
        uint64_t tried_us; /* while the VIP fails on one master after another: when this one held it */
        uint64_t retry_us; /* until then, a move there would probably repeat the outage */
        enum { CHECKS_AWAITED, CHECKS_PASS, CHECKS_FAIL } checks;
};
struct decision_facts {
        enum rank rank;
        uint64_t since_us[CAUSES];
        uint64_t damped_until_us;
        bool load_follows;    /* the timeouts have followed the VIP through several moves */
        uint64_t gathered_us; /* until then, a better candidate may still report its checks */
        struct candidate candidates[VRRP_LIST_MEMBERS];
        size_t n;
};

enum stay_reason { /* from the farthest from a move to the nearest. The values are part of the wire format */
                   STAY_NO_FAULT,
                   STAY_NONE_BETTER,
                   STAY_NO_CAUSE,
                   STAY_UNPROVEN,
                   STAY_LOAD_FOLLOWS,
                   STAY_CONFIRMING,
                   STAY_DAMPED,
                   STAY_MEASURING,  /* the caller must ask the candidates for their checks */
                   STAY_PREEMPTION, /* in explanations: no cause, because the holder has published its fault
                                     */
                   STAY_REASONS,
};
struct decision {
        uint64_t successor;      /* 0: stay */
        enum cause cause;        /* with a successor */
        enum stay_reason reason; /* without one */
        uint64_t deadline_us;    /* when a delay ends, or VRRP_NEVER */
};
struct decision decision_make(const struct decision_facts *f, uint64_t now_us);
struct decision decision_about(const struct decision_facts *f, const struct candidate *c, uint64_t now_us);

/* Returns the member to which the operator may move the VIP, or NULL. `id` 0 selects the best one. It must
 * not rank worse than this master, unless the move is forced. */
const struct candidate *decision_target(const struct decision_facts *f, uint64_t id, bool force);

#endif
