/* Preparation of this node for `triarch maintenance`: CoreDNS moves to other nodes, and with --drain all
 * other pods do, too. A file in UPKEEP_DIR records a cordon, so that it is removed even after a reboot. */
#ifndef AGENT_ROLLOUT_VACATE_H
#define AGENT_ROLLOUT_VACATE_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/maintenance/lock.h"

struct vacate {
        const struct config *config;
        bool drain, no_eviction;
        int64_t begun_us; /* of the first step; starts as 0 */
        bool done;
        char warning[1024]; /* why CoreDNS has not moved, or "" */
};

/* Performs the next step; the caller holds the maintenance lock. Returns true when the maintenance may begin,
 * or false with the reason in *e. Without `drain` it waits DNS_EVACUATE_S at most, and prints a warning if
 * CoreDNS stays. With `drain` it waits for the other pods without a limit. */
bool vacate_step(struct vacate *v, struct error *e);

/* Uncordons the node when the maintenance is over and the master is healthy, or when the maintenance was
 * cancelled. Returns false, with *e, if that failed and has to be tried again. */
bool vacate_release(const struct config *c, const struct lock_journal *j, bool healthy, struct error *e);

#endif
