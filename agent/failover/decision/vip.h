/* The rule by which a master with a fault yields the VIP (docs/health.md). Pure, and without state.
 *
 * It yields to a master that has had a better rank for as long as the cause of its own rank demands, so a
 * shared fault moves nothing. A holder hands the VIP over; a backup publishes that clients cannot use it. The
 * election, not this rule, fills a vacancy, preempts, and replaces a holder that is down or ineligible.
 *
 * standing.h collects the facts. Times are as in since.h. */
#ifndef AGENT_DECISION_VIP_H
#define AGENT_DECISION_VIP_H

#include "agent/failover/health/rank.h"
#include "vrrp/protocol/fsm.h"
#include "vrrp/protocol/list.h"

/* Why a master should yield the VIP. Several can apply at once. The table in vip.c has the delay of each. */
enum cause {
        /* Found by the holder's own checks: */
        CAUSE_CRASH,     /* the API server refuses connections */
        CAUSE_HANG,      /* etcd, or an API server that was not busy, times out */
        CAUSE_BUSY_HANG, /* a busy API server times out; counted from its last success */
        CAUSE_STALLS,    /* the same, but a few successes in between do not restart the count */
        CAUSE_ERROR,     /* the API server or etcd answers with an error */
        CAUSE_MINOR,     /* a fault that does not stop the service, such as a wrong clock */
        CAUSE_KMS,       /* the API server answers, but its KMS does not */
        /* Found by the members' requests, unless overload explains the failure: */
        CAUSE_NOT_READY,       /* the holder's own request fails too, and etcd may be the reason */
        CAUSE_STUCK,           /* its reads have stalled for seconds, while another master's were quick */
        CAUSE_DROPS,           /* the requests to the holder time out, as with a firewall or a wrong MTU */
        CAUSE_REJECTS,         /* they fail in another way, as with a wrong certificate */
        CAUSE_UNUSABLE_BACKUP, /* the requests to a backup fail, and none of its checks explains that */
        /* Found over time, so these keep their start when the other causes change: */
        CAUSE_LASTING,  /* the holder's rank is worse than impaired, for any reason, even overload */
        CAUSE_RELAPSES, /* the holder was unusable, and has not worked for 10 s in a row since */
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
        enum rank rank;            /* by its own report and the members' requests, whichever is worse */
        enum vrrp_class class;     /* its published health status; decides between equal ranks */
        uint8_t priority;          /* decides between equal statuses */
        uint64_t since_us[PROOFS]; /* since when it shows each proof, except for the checks */
        uint64_t tried_us; /* while the VIP fails on one master after another: when this one held it */
        uint64_t retry_us; /* until then, a move there would probably repeat the outage */
        enum { CHECKS_AWAITED, CHECKS_PASS, CHECKS_FAIL } checks; /* its answer for PROOF_CHECKS */
};
struct decision_facts {
        enum rank rank;            /* of this master */
        uint64_t since_us[CAUSES]; /* since when each cause applies */
        uint64_t damped_until_us;  /* the end of the cooldown after a move, for causes with PROOF_CHECKS */
        bool load_follows;         /* the timeouts have followed the VIP through several moves */
        uint64_t gathered_us;      /* until then, a better candidate may still report its checks */
        struct candidate candidates[VRRP_LIST_MEMBERS];
        size_t n; /* the number of candidates */
};

/* Why the VIP stays, from the farthest from a move to the nearest. The values are part of the wire format. */
enum stay_reason {
        STAY_NO_FAULT,     /* this master's rank is good */
        STAY_NONE_BETTER,  /* the candidate's rank is not better */
        STAY_NO_CAUSE,     /* this master still has the worse rank, but no cause applies now */
        STAY_UNPROVEN,     /* the candidate lacks the proof that the cause demands, or another one serves */
        STAY_LOAD_FOLLOWS, /* the timeouts would follow the VIP again */
        STAY_CONFIRMING,   /* the cause or the proof is younger than the cause's delay */
        STAY_DAMPED,       /* the VIP has just moved, or has just failed on the candidate */
        STAY_MEASURING,    /* the caller must ask the candidates for their checks */
        STAY_PREEMPTION,   /* in explanations: no cause, because the holder has published its fault */
        STAY_REASONS,
};
struct decision {
        uint64_t successor;      /* 0: stay */
        enum cause cause;        /* with a successor */
        enum stay_reason reason; /* without one */
        uint64_t deadline_us;    /* when a delay ends, or VRRP_NEVER */
};
/* Decide among all candidates, and about one of them. */
struct decision decision_make(const struct decision_facts *f, uint64_t now_us);
struct decision decision_about(const struct decision_facts *f, const struct candidate *c, uint64_t now_us);

/* Returns the member to which the operator may move the VIP, or NULL. `id` 0 selects the best one. It must
 * not rank worse than this master, unless the move is forced. */
const struct candidate *decision_target(const struct decision_facts *f, uint64_t id, bool force);

#endif
