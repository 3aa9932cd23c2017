/* The watch for a late failure. After a brief verification (pace.h) the next master begins, and this one
 * observes the components of its last step until half of the settle time has passed. The record lists such
 * masters, and the generation does not become current before the list is empty. */
#ifndef AGENT_ROLLOUT_OBSERVE_H
#define AGENT_ROLLOUT_OBSERVE_H

#include "agent/lifecycle/rollout/apply/step.h"

enum observe_result {
        OBSERVE_RUNNING,
        OBSERVE_OVER,
        OBSERVE_FAILED,
};
struct observation {
        enum observe_result result;
        uint64_t left_us;     /* OBSERVE_RUNNING */
        char why[RECORD_WHY]; /* OBSERVE_FAILED */
};
/* Checks the components of the last step. The observation is over early if anything else may have restarted
 * them: a reboot, or another step under the maintenance lock. */
void observe_check(const struct config *c, const struct lock_journal *j, const char *boot,
                   struct observation *ret);

#endif
