/* The claims about the place of the VIP. They are judged by what a client would get, not by what a member
 * believes. */
#ifndef TESTS_SIM_DECISION_CLAIMS_H
#define TESTS_SIM_DECISION_CLAIMS_H

#include "tests/sim/usability_world.h"

enum claim {
        CLAIM_ONE_HOLDER,
        CLAIM_SERVES,
        CLAIM_LEAVES_RELAPSES,
        CLAIM_LEAVES_MINOR,
        CLAIM_NOT_WORSE,
        CLAIM_MOVES_END,
        CLAIM_FEW_MOVES,
        CLAIM_TOLERANCE,
        CLAIM_KEEPS_ROLES,
        CLAIM_PODS_LEAVE,
        CLAIM_NEXT_LEADER,
        CLAIM_SLOW_LEADER,
        CLAIMS,
};
extern const char *const claim_texts[CLAIMS];

struct history { /* starts zeroed, with a world that has a holder */
        struct us_world w;
        unsigned violated;                /* bits 1 << enum claim */
        uint64_t changed_us, overload_us; /* the last change of a fault, and the last overload */
        uint64_t outage_us, works_us;     /* for how long the VIP has been failing needlessly, or serving */
        uint64_t longest_us[2]; /* the longest such outage: with the usual limit, and with the long one */
        uint64_t moves_us[2];   /* the last move, and the one before */
        uint64_t can_us[US_MEMBERS],
                cannot_us[US_MEMBERS]; /* for how long each is visibly able to serve, or not */
        uint64_t relapsing_us; /* the sum of this holder's needless outages since it last served steadily */
        uint64_t hopeless_us;  /* for how long no master has been able to serve */
        uint64_t faultless_us[US_MEMBERS];
        uint64_t lossy_us[US_MEMBERS]; /* for how long the members have been able to see its packet loss */
        uint64_t sound_us[US_MEMBERS]; /* for how long it and all paths have had no fault that pods would
                                          notice */
};

/* Sets or heals a fault of one member, or of all masters with US_NONE. */
void history_set(struct history *h, size_t member, enum us_fault fault, bool on);
void history_run(struct history *h, uint64_t duration_us);
/* Runs until the VIP has stayed in its place for `quiet_us`, and serves if it can. It may keep trying the
 * masters only while none of them can serve. */
void history_settle(struct history *h, uint64_t quiet_us);
void history_violate(struct history *h, enum claim claim);
bool history_vip_serves(const struct history *h);
/* Tells whether the verdict of any member is that the cluster can tolerate a failure. */
bool history_promises_tolerance(const struct history *h);
const char *history_fault_name(enum us_fault fault);

#endif
