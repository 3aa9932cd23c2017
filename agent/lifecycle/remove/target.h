/* The master that the operator names for removal or replacement. */
#ifndef AGENT_REMOVE_TARGET_H
#define AGENT_REMOVE_TARGET_H

#include "agent/lifecycle/remove/removal.h"

/* Finds the master that `node` (a name, node IP or ID) refers to. An unfinished removal takes precedence,
 * because a replacement may already use the same name. `destroyed` is the operator's declaration. */
bool target_find(const struct removal *r, const char *node, bool destroyed, struct master_ref *ret);
/* Sets *e to an error that lists the masters, and returns a negative errno. */
[[nodiscard]] int target_not_found(const struct removal *r, const char *node, struct error *e);
/* Fails with *e if the master to remove is this machine, or is declared destroyed but responds. `listed` is
 * its entry in the membership, or NULL. */
[[nodiscard]] int target_check(const struct membership_master *listed, const struct master_ref *old,
                               struct error *e);

#endif
