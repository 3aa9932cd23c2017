/* What the objects of the manifests need of other objects. */
#ifndef AGENT_MANIFESTS_NEEDS_H
#define AGENT_MANIFESTS_NEEDS_H

#include "agent/state/manifests/object.h"

/* Returns an object of the set that needs this Namespace, definition, claim or PersistentVolume, or NULL. */
const struct manifest *needs_find_user(struct kube_any *api, const struct manifest_set *set,
                                       const struct kube_ref *ref, const json_t *live);
/* Tests whether `old` holds something that `new` asks for, and that only one object can have: a node port, a
 * cluster IP, an Ingress host, or the place of the default PriorityClass. Pure. */
bool needs_collide(const json_t *old, const json_t *new);

#endif
