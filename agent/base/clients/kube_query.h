/* Lists that are safe in a service with a memory limit, whatever tenants and workers put into their objects.
 * The unwanted fields are dropped while a page arrives, and one object is parsed at a time. Errors are as in
 * kube.h. */
#ifndef AGENT_CLIENTS_KUBE_QUERY_H
#define AGENT_CLIENTS_KUBE_QUERY_H

#include "agent/base/clients/kube_watch.h"

/* The annotation of a mirror pod. A kubelet may create such a pod in any namespace and with any labels, but
 * it cannot remove the annotation. */
#define KUBE_MIRROR "kubernetes.io/config.mirror"

/* The strings are borrowed, and may be NULL. The selectors must need no URL escaping. */
struct kube_query {
        struct kube_ref ref;       /* with a name, only that object */
        const char *node;          /* only the pods of this node */
        bool unfinished;           /* only those of them that have neither succeeded nor failed */
        const char *warnings_of;   /* only the warning Events of the objects with this name */
        const char *label, *value; /* without a value, any */
        bool cached;               /* from the API server's cache, which may lag but needs no etcd quorum */
        const char *fields;        /* as in kube_filter.h; by default, all but the managed fields */
        bool (*keep)(const json_t *object); /* by default, all */
};

/* Calls `fn` for each object. `fn` may use the client. `ret_version` receives the list's resourceVersion, and
 * may be NULL. */
[[nodiscard]] int kube_query_each(struct kube *k, const struct kube_query *q, kube_object_fn fn,
                                  void *userdata, char ret_version[KUBE_VERSION_SIZE], struct error *e);
/* Returns the objects as an array. Use it only if `fields` and `keep` limit the size of that array. */
[[nodiscard]] int kube_query_list(struct kube *k, const struct kube_query *q, json_t **ret, struct error *e);
/* Works like kube_watch_add(), for some fields of the objects. */
[[nodiscard]] int kube_watch_add_fields(struct kube_watch *w, const struct kube_ref *ref, const char *fields,
                                        kube_object_fn fn, struct error *e);

bool kube_is_mirror_pod(const json_t *pod);

#endif
