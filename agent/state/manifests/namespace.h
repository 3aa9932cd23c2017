/* The namespaces of a set's objects. `helm install` and `kubectl --namespace` supply the namespace that an
 * object omits, but the output of `helm template` does not record it. Pure. Calls return 0, or a negative
 * errno with *e. */
#ifndef AGENT_MANIFESTS_NAMESPACE_H
#define AGENT_MANIFESTS_NAMESPACE_H

#include "agent/state/manifests/set.h"

/* Gives this namespace to each object that needs one and has none. The set must not be packed yet. */
[[nodiscard]] int manifest_set_fill_namespace(struct manifest_set *s, const char *namespace, struct error *e);
/* Adds a warning to the set if objects go to `default` that seem to be meant for another namespace. */
void manifest_set_warn_default(struct manifest_set *s);
/* Adds a warning for each namespace that the set uses, and that neither it, `other` nor Kubernetes creates.
 */
void manifest_set_warn_namespaces(struct manifest_set *s, const struct manifest_set *other);

#endif
