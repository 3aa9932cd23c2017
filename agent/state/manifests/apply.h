/* One run that brings the cluster to the manifests of a configuration: it applies the objects that have
 * changed or failed, and then prunes those that have left the files. A failed object does not stop the
 * others, but it postpones the pruning, because it may be the successor of one that would be pruned. Only
 * objects that can cause the failure, such as webhooks, are pruned before. Prints each change to stdout. */
#ifndef AGENT_MANIFESTS_APPLY_H
#define AGENT_MANIFESTS_APPLY_H

#include "agent/state/manifests/inventory.h"

enum manifests_mode {
        MANIFESTS_CHANGES,
        MANIFESTS_UNDO,  /* runs no hooks, and bypasses an unreachable webhook of the manifests to restore its
                            pods */
        MANIFESTS_ALL,   /* also applies the unchanged objects */
        MANIFESTS_PRUNE, /* applies all, also prunes protected objects, and prunes after a rejected object */
};
/* Performs a run. Load the inventory before the configuration: a run for a newer one then makes this one
 * fail.
 *
 * Returns 0 with the results in *x, -EBUSY if another run is in progress, or another negative errno. */
[[nodiscard]] int manifests_apply(struct kube *k, struct inventory *x, const struct config *c,
                                  enum manifests_mode mode, struct error *e);
/* Returns false if no object failed. Otherwise formats the first failure. */
[[nodiscard]] bool manifests_failure(const struct inventory *x, struct error *ret);
/* Prints the API server's warnings about the applied objects, from whichever run applied them. */
void manifests_print_warnings(const struct inventory *x);

#endif
