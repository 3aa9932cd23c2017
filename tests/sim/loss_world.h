/* A cluster on virtual time, whose members run the product's rules, ballots and selection of endpoints. A
 * history is a series of faults. Meanwhile, members stop and restart, and the API is sometimes unavailable.
 */
#ifndef TESTS_SIM_LOSS_WORLD_H
#define TESTS_SIM_LOSS_WORLD_H

#include "agent/failover/nodes/cache.h"

#define LS_CLAIMS(X)                                                                                         \
        X(CUT, "a withdrawn node was recently cut off from a majority for 1.5 s")                            \
        X(FILTERED,                                                                                          \
          "a node that has always dropped the probes, or whose agent is reachable, is not withdrawn")        \
        X(SWITCH, "no node is withdrawn when a switch fails")                                                \
        X(BRIEF, "a node whose kubelet renews its Lease is withdrawn for one renewal at most")               \
        X(READY, "such a node is never marked as not ready")                                                 \
        X(FLAPS, "a member withdraws a flapping node at most five times in 150 s")                           \
        X(REPORT, "a cluster that only reports withdraws no application")                                    \
        X(ENDPOINTS, "last endpoints, published endpoints and foreign slices stay")                          \
        X(RESTORE, "pods are restored only after their kubelet has run for 10 s")                            \
        X(FAST, "without another fault, a dead node is withdrawn in 2.5 s and not ready in 20 s")            \
        X(CLEAN, "no mark is left at the end")
#define LS_CLAIM(name, text) LS_##name,
enum ls_claim { LS_CLAIMS(LS_CLAIM) LS_N_CLAIMS };

struct ls_totals {
        unsigned long withdrawn, not_ready, restored, timed;
};

/* Runs one history, and adds to *totals. Returns the first violated claim, or LS_N_CLAIMS. `trace` may be
 * NULL. */
enum ls_claim ls_history(uint64_t seed, struct ls_totals *totals, FILE *trace);

#endif
