/* The search for the persistent volumes that Kubernetes deletes together with an object.
 *
 * It starts at the claims and PersistentVolumes, and follows their owner references upwards, because the API
 * cannot list an object's dependents. A Namespace counts as the owner of its objects, and a
 * CustomResourceDefinition as the owner of its resources. The claim of a generic ephemeral volume does not
 * count: like an emptyDir, it is deleted whenever its pod is replaced.
 *
 * Each namespace is searched once, and the whole cluster only for a cluster-scoped object. Time and memory
 * are limited; a search that exceeds a limit fails. */
#ifndef AGENT_MANIFESTS_OWNERS_H
#define AGENT_MANIFESTS_OWNERS_H

#include "agent/state/manifests/object.h"

struct owners { /* the caller sets the first four fields, and leaves the others zero */
        struct kube_any *api;
        const struct manifest_set *needed_by; /* only the volumes that this set needs; NULL: all */
        /* Is called often during a search, which fails if it does. May be NULL. */
        int (*tick)(void *userdata, struct error *e);
        void *userdata;

        void *tree; /* of tsearch(3) */
        size_t size;
};
/* Forgets the results, so that the next call searches again. */
void owners_done(struct owners *o);

struct owned_volume {
        char subject[KUBE_SUBJECT_SIZE]; /* one of the volumes, or "" if there is none */
        const struct manifest *user;     /* the object of `needed_by` that needs it */
};
/* Finds a volume that the deletion of `live` would delete. Returns a negative errno with *e if it can neither
 * find one nor rule one out. */
[[nodiscard]] int owners_find_volume(struct owners *o, const json_t *live, struct owned_volume *ret,
                                     struct error *e);

#endif
