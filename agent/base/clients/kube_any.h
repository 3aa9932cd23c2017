/* Requests for objects of any kind, whose paths come from API discovery. Errors are as in kube.h, plus
 * -EOPNOTSUPP if the API server does not serve the kind in that version. */
#ifndef AGENT_CLIENTS_KUBE_ANY_H
#define AGENT_CLIENTS_KUBE_ANY_H

#include "agent/base/clients/kube.h"

struct kube_any { /* the caller sets the first two fields, which are borrowed */
        struct kube *kube;
        const char *manager; /* the field manager */
        json_t *discovery;   /* the resources of each API version that was asked for */
};
/* Empties the discovery cache. The client can be used again. */
void kube_any_done(struct kube_any *a);

/* In all calls, the namespace of a cluster-scoped kind is ignored, and a missing one means "default". */
int kube_any_get(struct kube_any *a, const struct kube_ref *ref, json_t **ret, struct error *e);
/* Does a forced server-side apply. Returns -EINVAL also for a field that the schema lacks. */
int kube_any_apply(struct kube_any *a, const json_t *object, bool dry_run, json_t **ret, struct error *e);
/* Deletes the object and its dependents, but only if it has that UID. */
int kube_any_delete(struct kube_any *a, const struct kube_ref *ref, const char *uid, struct error *e);
/* Finds the API version that the server prefers for the group of `api_version`. */
int kube_any_preferred(struct kube_any *a, const char *api_version, char ret[KUBE_SUBJECT_SIZE],
                       struct error *e);

#endif
