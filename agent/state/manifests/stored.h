/* The cluster's copies of the sets of manifests. Each is the Secret kube-system/triarch-manifests-HEX, with
 * the packed set under the key "set". The Secrets within a set thus get the same access control and
 * encryption at rest as the applied ones, and no master has them in a file. Errors are as in
 * agent/base/clients/kube.h.
 *
 * A Secret holds 1,000 KiB of a set. The rest follows in triarch-manifests-HEX-1, -2 and so on, and the first
 * Secret has the number of parts in the annotation triarch.dev/parts. */
#ifndef AGENT_MANIFESTS_STORED_H
#define AGENT_MANIFESTS_STORED_H

#include "agent/state/manifests/set.h"

/* The sets of a change that the cluster does not have yet. Both are borrowed, and may be NULL or empty. */
struct manifests_given {
        const struct manifest_set *bundle, *own;
};

enum { MANIFESTS_SECRET_NAME = sizeof "triarch-manifests-" + MANIFESTS_REF };
/* Names the Secret with one part of a set. The result borrows from `name`. Pure. */
struct kube_ref manifests_secret_of(const char *ref, size_t part, char name[MANIFESTS_SECRET_NAME]);

[[nodiscard]] int manifests_store(struct kube *k, const struct manifests_given *given, struct error *e);
/* Appends the references of a configuration's sets: the bundle's, and then the operator's. */
[[nodiscard]] int manifests_refs(const struct config *c, struct str_list *list, struct error *e);
/* Merges the sets whose references are in `refs`, separated by spaces. `refs` and `given` may be NULL.
 * *ret needs manifest_set_done() in every case. */
[[nodiscard]] int manifests_load(struct kube *k, const char *refs, const struct manifests_given *given,
                                 struct manifest_set *ret, struct error *e);
/* Checks, without reading them, that the sets of a configuration exist. Returns -ENOENT if one does not. */
[[nodiscard]] int manifests_check_stored(struct kube *k, const struct config *c, struct error *e);
/* Deletes the sets that are not in `used`, except recent ones, whose rollout may be about to start. */
[[nodiscard]] int manifests_collect(struct kube *k, const struct str_list *used, struct error *e);

#endif
