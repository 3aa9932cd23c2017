/* The rules for one object of the manifests: when it is applied, and whether it may be pruned. */
#ifndef AGENT_MANIFESTS_OBJECT_H
#define AGENT_MANIFESTS_OBJECT_H

#include "agent/base/clients/kube_any.h"
#include "agent/state/manifests/set.h"

#define MANIFESTS_MANAGER "triarch-manifests"   /* the field manager */
#define MANIFESTS_CREATED "triarch.dev/created" /* annotation */

/* Return a string of the object's metadata and of its annotations, or "" if there is none. Borrowed. */
const char *manifest_metadata(const json_t *object, const char *key);
const char *manifest_annotation(const json_t *object, const char *key);

enum { MANIFEST_RANKS = 5 };
/* Returns the position of the kind in the order of applying. Pruning uses the opposite order. Pure. */
unsigned manifest_rank(const struct kube_ref *ref);
/* Tests whether the deletion of the object can destroy data, so that it is pruned only on request. Pure. */
bool manifest_is_protected(const struct kube_ref *ref, const json_t *object);
/* Tests whether triarch created this live object. Pure. */
bool manifest_is_ours(const json_t *live);

#endif
