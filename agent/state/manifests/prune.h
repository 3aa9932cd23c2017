/* The rules for an object that has left the files. Errors are as in agent/base/clients/kube_any.h. */
#ifndef AGENT_MANIFESTS_PRUNE_H
#define AGENT_MANIFESTS_PRUNE_H

#include "agent/state/manifests/object.h"

enum prune_outcome {
        PRUNE_DELETED,
        PRUNE_NOTHING,   /* it does not exist, or the set has it under another spelling */
        PRUNE_NOT_OURS,  /* triarch did not create it */
        PRUNE_PROTECTED, /* its deletion needs `with_data` */
        PRUNE_IN_USE,    /* its deletion would destroy an object of the set, or that object's data */
};
struct prune_result {
        enum prune_outcome outcome;
        const struct manifest *user; /* for PRUNE_IN_USE; borrowed from the set */
};
/* Deletes the object if the rules allow it. `set` has the current objects. */
int prune_object(struct kube_any *api, const struct manifest_set *set, const struct kube_ref *ref,
                 bool with_data, struct prune_result *ret, struct error *e);

/* Tests whether `old` holds something that `new` asks for, and that only one object can have: a node port, a
 * cluster IP, an Ingress host, or the place of the default PriorityClass. Pure. */
bool prune_makes_room(const json_t *old, const json_t *new);

#endif
