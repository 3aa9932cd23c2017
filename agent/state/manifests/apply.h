/* One run that brings the cluster to the manifests of a configuration: it applies every object, and then
 * prunes those that have left the files. A failed object does not stop the others, but it postpones the
 * pruning, because it may be the successor of one that would be pruned. Prints each change to stdout. */
#ifndef AGENT_MANIFESTS_APPLY_H
#define AGENT_MANIFESTS_APPLY_H

#include "agent/state/manifests/inventory.h"

/* Performs a run. Load the inventory before the configuration: a run for a newer one then makes this one
 * fail. With `prune`, it also prunes protected objects, and prunes after a rejected object.
 *
 * Returns 0 with the results in *x, -EBUSY if another run is in progress, or another negative errno. */
int manifests_apply(struct kube *k, struct inventory *x, const struct config *c, bool prune, struct error *e);
/* Returns false if no object failed. Otherwise formats the first failure. */
bool manifests_failure(const struct inventory *x, struct error *ret);

#endif
