/* Changes from a bundle. The master on which the command runs stores the bundle, and the change names it in
 * place of an image archive, as "bundle:sha256:HEX@NODE-IP". Each master fetches it from there while it
 * prepares. A master whose kubelet triarch installed replaces that kubelet itself; any other master waits for
 * its package. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_ROLLOUT_BUNDLE_H
#define AGENT_ROLLOUT_BUNDLE_H

#include "agent/lifecycle/rollout/core/plan.h"
#include "agent/machine/bundle/source.h"

enum { ROLLOUT_BUNDLE_REFERENCE = 160 };

/* Formats the reference to the bundle for the generation `goal`, or "" if there is none. That is the given
 * bundle, or else one that this master already has. With `share`, stores it and starts serving it. */
[[nodiscard]] int rollout_bundle_offer(const struct bundle_source *s, const struct config *own,
                                       const json_t *goal, bool share, char ret[ROLLOUT_BUNDLE_REFERENCE],
                                       struct error *e);
bool rollout_bundle_is_reference(const char *archive);

/* Checks that this master can get the kubelet for the route, and with `fetch` gets the bundle that `archive`
 * names. Problems go to t->findings. Returns true if the caller must go on to check the images, with the
 * image archive, or "", in `ret`. */
bool rollout_bundle_prepare(const struct transition *t, const json_t *route, const char *archive, bool fetch,
                            char ret[PATH_MAX]);
/* Returns true if a bundle or the installed package provides the kubelet for that direction. Otherwise *e
 * has the command to run. */
[[nodiscard]] bool rollout_bundle_has_kubelet(const struct plan *plan, enum plan_direction w,
                                              struct error *e);
/* Replaces the kubelet if it is ours, and removes the bundles that the plan does not use. */
[[nodiscard]] int rollout_bundle_put(const struct plan *plan, enum plan_direction w, struct error *e);

#endif
