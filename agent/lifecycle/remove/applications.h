/* The applications on a master that is being removed or replaced (evacuation.h). Calls block, and return 0 or
 * a negative errno with *e. */
#ifndef AGENT_REMOVE_APPLICATIONS_H
#define AGENT_REMOVE_APPLICATIONS_H

#include "agent/lifecycle/remove/evacuation.h"
#include "agent/lifecycle/remove/losses.h"
#include "agent/lifecycle/remove/removal.h"

struct applications { /* initially zero */
        bool drains;
        struct losses losses;
};
void applications_done(struct applications *a);

/* Finds out whether the master needs a drain, and what its removal would lose. Fails if its pods cannot be
 * stopped. If the API fails, it warns on standard error, and the losses are unknown. Changes nothing. */
[[nodiscard]] int removal_read_applications(const struct removal *r, const struct master_ref *old,
                                            bool no_eviction, struct applications *ret, struct error *e);
/* Says on standard error that the master will be drained, with the budgets that block that. */
void removal_announce_drain(const struct removal *r, const struct master_ref *old);
/* Drains the master under the maintenance lock, which it releases after a failure. The drain pauses while the
 * master has a pod without a controller that `consent` lacks (losses.h). It probes again, so pointers into
 * r->members become invalid. */
[[nodiscard]] int removal_drain(struct removal *r, const struct master_ref *old,
                                struct evacuation_options options, const char *consent, struct error *e);

#endif
