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
[[nodiscard]] int kube_any_get(struct kube_any *a, const struct kube_ref *ref, json_t **ret, struct error *e);
/* Does the same, but tries the group's preferred version if that of `ref` is no longer served. `ref` then
 * borrows from `version`. `fields` is as in kube_filter.h, or NULL for all. */
[[nodiscard]] int kube_any_find(struct kube_any *a, struct kube_ref *ref, char version[KUBE_SUBJECT_SIZE],
                                const char *fields, json_t **ret, struct error *e);
/* Formats the name of the CustomResourceDefinition for an object that this client has read. Returns false if
 * the kind cannot have one. */
bool kube_any_definition(const struct kube_any *a, const struct kube_ref *ref, char ret[KUBE_SUBJECT_SIZE]);
/* List the objects of a kind as an array, in one request: all of them, or only the metadata of those with a
 * label, which must need no URL escaping. ref->name is NULL. */
[[nodiscard]] int kube_any_list(struct kube_any *a, const struct kube_ref *ref, json_t **ret,
                                struct error *e);
[[nodiscard]] int kube_any_list_metadata(struct kube_any *a, const struct kube_ref *ref, const char *label,
                                         json_t **ret, struct error *e);

struct kube_remarks {        /* each may be "" */
        char warnings[900];  /* of the API server */
        char conflicts[500]; /* the fields that other managers had set to other values */
};
/* Does a forced server-side apply. Returns -EINVAL also for a field that the schema lacks. In this call and
 * the next, a NULL body means that the caller is out of memory. */
[[nodiscard]] int kube_any_apply(struct kube_any *a, const json_t *object, bool dry_run, json_t **ret,
                                 struct kube_remarks *ret_remarks, struct error *e);
/* Sends a JSON merge patch. */
[[nodiscard]] int kube_any_patch(struct kube_any *a, const struct kube_ref *ref, const json_t *patch,
                                 bool dry_run, struct error *e);
/* Deletes the object and its dependents, but only if it has that UID. */
[[nodiscard]] int kube_any_delete(struct kube_any *a, const struct kube_ref *ref, const char *uid,
                                  struct error *e);
/* Does the same without discovery, for a kind that kube.h supports. */
[[nodiscard]] int kube_delete_uid(struct kube *k, const struct kube_ref *ref, const char *uid,
                                  struct error *e);
/* Finds the API version that the server prefers for the group of `api_version`. */
[[nodiscard]] int kube_any_preferred(struct kube_any *a, const char *api_version, char ret[KUBE_SUBJECT_SIZE],
                                     struct error *e);

#endif
