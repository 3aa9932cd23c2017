/* The one rule for the place of the VIP (docs/health.md). Pure, and without state.
 *
 * A master yields to another one that has had a better rank for as long as the cause of its own rank demands.
 * A fault that all masters share therefore moves nothing, even if they notice it at different times. A holder
 * yields by handing the VIP over, and a backup by publishing that clients cannot use it.
 *
 * standing.h collects the facts. A time `since` is 0 while its condition does not hold. */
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
             CAUSE_NOT_READY,
             CAUSE_DROPS,
             CAUSE_REJECTS,
             CAUSE_UNUSABLE_BACKUP,
             CAUSE_LASTING,
             CAUSES,
};
enum proof { /* what a successor must show, apart from a better rank */
             PROOF_NONE,
             PROOF_CHECKS, /* on request, it passes the checks that fail here */
             PROOF_QUICK,  /* it answers the members quickly */
             PROOF_WORKS,  /* it answers them, even if slowly or with interruptions */
             PROOFS,
};

struct candidate { /* another member */
        uint64_t id;
        enum rank rank;
        enum vrrp_class class;
        uint8_t priority;
        uint64_t
                since_us[PROOFS]; /* since when it ranks better and shows each proof, except for the checks */
        enum { CHECKS_AWAITED, CHECKS_PASS, CHECKS_FAIL } checks;
};
struct decision_facts {
        enum rank rank;
        uint64_t since_us[CAUSES];
        uint64_t damped_until_us;
        bool repeated;        /* the VIP has moved several times recently */
        bool load_follows;    /* and the timeouts have followed it */
        bool came_with_vip;   /* the API server has hung since it got the clients */
        uint64_t gathered_us; /* until then, a better candidate may still report its checks */
        struct candidate candidates[VRRP_LIST_MEMBERS];
        size_t n;
};

enum stay_reason { /* from the farthest from a move to the nearest */
                   STAY_NO_FAULT,
                   STAY_NONE_BETTER,
                   STAY_CONFIRMING,
                   STAY_LOAD_FOLLOWS,
                   STAY_DAMPED,
                   STAY_MEASURING, /* the caller must ask the candidates for their checks */
                   STAY_REASONS,
};
struct decision {
        uint64_t successor;      /* 0: stay */
        enum cause cause;        /* with a successor */
        enum stay_reason reason; /* without one */
        uint64_t deadline_us;    /* when a delay ends, or VRRP_NEVER */
};
struct decision decision_make(const struct decision_facts *f, uint64_t now_us);
const char *decision_stay_text(enum stay_reason reason);

/* Returns the member to which the operator may move the VIP, or NULL. `id` 0 selects the best one. It must
 * not rank worse than this master, unless the move is forced. */
const struct candidate *decision_target(const struct decision_facts *f, uint64_t id, bool force);
/* Returns the class with which a master takes part in the election, so that a vacant VIP and a preemption
 * follow the ranks too. */
enum vrrp_class decision_election_class(enum rank rank, enum vrrp_class published, bool holds);

#endif
