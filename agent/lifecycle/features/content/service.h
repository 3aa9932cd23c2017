/* triarch-content.service, which gives a master the cluster's images, and applies the manifests of the
 * current generation. It runs apart from the rollout, so neither can hold up the control plane.
 * triarch-watch.service starts it after each change, and every minute. Calls return 0, or a negative errno
 * with *e. */
#ifndef AGENT_CONTENT_SERVICE_H
#define AGENT_CONTENT_SERVICE_H

#include "agent/lifecycle/rollout/core/session.h"
#include "agent/machine/images/list.h"
#include "agent/state/manifests/apply.h"

/* Its value is the ID of the list of images. A change wakes every master, including those that have joined
 * since. */
#define CONTENT_KEY RECORD_PREFIX "images"

[[nodiscard]] int content_run(struct session *s, struct error *e);
/* Opens a client that suits large objects. */
[[nodiscard]] int content_kube(const struct config *own, struct kube **ret, struct error *e);
/* Tells the masters that the list has changed. */
[[nodiscard]] int content_announce(const struct session *s, const struct image_list *list, struct error *e);

enum content_mode {
        CONTENT_IF_DUE, /* unless the last run has completed the current generation's manifests */
        CONTENT_ALWAYS,
        CONTENT_PRUNE, /* see manifests_apply() */
};
/* Refreshes the session, and applies the manifests. Returns -EBUSY if another run is in progress. *ret has
 * the results, and needs inventory_done() in every case. */
[[nodiscard]] int content_apply(struct session *s, struct kube *k, enum content_mode mode,
                                struct inventory *ret, struct error *e);

#endif
