/* The rules for one object of the manifests: how it is applied, and whether it may be pruned. Errors are as
 * in agent/base/clients/kube_any.h. */
#ifndef AGENT_MANIFESTS_OBJECT_H
#define AGENT_MANIFESTS_OBJECT_H

#include "agent/base/clients/kube_any.h"
#include "agent/state/manifests/set.h"

#define MANIFESTS_MANAGER "triarch-manifests" /* the field manager */

enum { MANIFEST_RANKS = 5, MANIFEST_UID = 64 };
/* Returns the position of the kind in the order of applying. Pruning uses the opposite order. Pure. */
unsigned manifest_rank(const struct kube_ref *ref);
/* Tests whether the deletion of the object can destroy data, so that it is pruned only on request. Pure. */
bool manifest_is_protected(const struct kube_ref *ref, const json_t *object);
/* Tests whether triarch created this live object. Pure. */
bool manifest_is_ours(const json_t *live);

enum manifest_outcome { MANIFEST_UNCHANGED, MANIFEST_CREATED, MANIFEST_UPDATED };
/* Applies the object, and returns its outcome. ret_uid is set if the object exists, also after a failure, and
 * is otherwise "". *e has the file and line, and no value of a Secret. */
int manifest_apply(struct kube_any *api, const struct manifest *m, bool dry_run, char ret_uid[MANIFEST_UID],
                   struct error *e);

#endif
