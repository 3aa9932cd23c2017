/* A blocking Kubernetes API client for commands and phases, never for the agent's event loop. It uses
 * libcurl with HTTP/1.1 over one persistent connection, and the cluster CA is its only trust anchor. It
 * uses no proxy, follows no redirects, and limits the size of every response. It is not thread-safe.
 *
 * Temporary failures are retried with exponential backoff until the retry deadline (max_wait_ms). These
 * are a refused or broken connection, a timeout, HTTP 429 and 5xx, and a namespace that the API server has
 * yet to create. HTTP 429 and 5xx get five more retries after the deadline, even if max_wait_ms is 0.
 *
 * The generated C client libraries are not used, because they model every kind and field and are tied to
 * one Kubernetes version. Here an object is the rendered text. */
#ifndef AGENT_CLIENTS_KUBE_H
#define AGENT_CLIENTS_KUBE_H

#include "agent/base/common/error.h"
#include <jansson.h>

#define KUBE_FIELD_MANAGER "triarch"
enum { KUBE_TIMEOUT_MS = 10000, KUBE_PATIENCE_MS = 60000 }; /* as in kubeadm: per attempt, and in total */

struct kube;

/* The server and the client's credentials, borrowed for the duration of kube_new(). The credentials are a
 * certificate with its key (as PEM or as files), a bearer token, or none for anonymous access, as used for
 * cluster-info. */
struct kube_identity {
        const char *server; /* "https://172.18.0.154:6443" */
        const char *ca_pem; /* NULL: do not verify the server. Allowed only without credentials (token
                               discovery) */
        const char *crt_pem, *key_pem; /* NULL: none */
        const char *crt_file, *key_file;
        const char *token;
};

/* Creates a client without connecting. Returns -EINVAL with *e for an invalid identity. */
[[nodiscard]] int kube_new(const struct kube_identity *who, struct kube **ret, struct error *e);
/* Creates a client from the current-context of a kubeconfig file (real path). `server` overrides the
 * file's server URL unless it is NULL. Returns -ENOENT if the file does not exist, or -EINVAL if it is not
 * a valid kubeconfig. `e` may be NULL. */
[[nodiscard]] int kube_open(const char *kubeconfig, const char *server, struct kube **ret, struct error *e);
/* Creates an admin client for this master's own API server, or on a witness for the server in admin.conf.
 * Calls are not retried. */
struct config;
[[nodiscard]] int kube_open_local(const struct config *c, struct kube **ret, struct error *e);
void kube_free(struct kube *k);
DEFINE_CLEANUP(struct kube *, kube_free)

/* Sets the timeout of one attempt (0: the default) and the time limit for all attempts of a call (0: one
 * attempt). */
void kube_limits(struct kube *k, unsigned timeout_ms, unsigned max_wait_ms);

/* A reference to one object, or to all objects of a kind. The strings are borrowed. */
struct kube_ref {
        const char *api_version, *kind; /* "v1", "ConfigMap"; "rbac.authorization.k8s.io/v1", "Role" */
        const char *namespace;          /* NULL or "": none */
        const char *name;               /* set for a single object */
};

/* All calls return 0, or one of these with *e set:
 *  - -ENOENT: the object does not exist.
 *  - -EEXIST: the object already exists.
 *  - -EBUSY: another field manager owns a field (named in *e), or the object was modified concurrently.
 *  - -EPERM: the user is not authorized.
 *  - -EACCES: the user is not authenticated, or the server is not this cluster's API server.
 *  - -EINVAL: the API server rejects the object, or the request is invalid.
 *  - -EAGAIN: the retry deadline has passed.
 *  - -EBADMSG: the response is not from an API server.
 *  - -EMSGSIZE: the response is too large.
 *  - -ESTALE: a list expired while it was being read.
 *  - -ENOMEM.
 * ret may be NULL. *ret receives the object as the API server stores it, and the caller owns it
 * (json_decref). */
[[nodiscard]] int kube_get(struct kube *k, const struct kube_ref *ref, json_t **ret, struct error *e);
[[nodiscard]] int kube_create(struct kube *k, const json_t *object, json_t **ret, struct error *e);
[[nodiscard]] int kube_delete(struct kube *k, const struct kube_ref *ref, struct error *e);
/* Deletes without a grace period, because only a running kubelet can complete a graceful deletion. */
[[nodiscard]] int kube_delete_now(struct kube *k, const struct kube_ref *ref, struct error *e);
/* Lists all objects of a kind, page by page, as one array. The objects lack their managed fields, a pod's
 * containers and a node's images. A service with a memory limit uses kube_query.h instead. */
[[nodiscard]] int kube_list(struct kube *k, const struct kube_ref *ref, json_t **ret, struct error *e);
/* Counts the objects of a kind with one small request. */
[[nodiscard]] int kube_count(struct kube *k, const struct kube_ref *ref, size_t *ret, struct error *e);
/* Lists the objects with one label from the API server's cache, which may lag behind but needs no etcd
 * quorum. The label and its value must need no URL escaping. A NULL value matches any. */
[[nodiscard]] int kube_list_cached(struct kube *k, const struct kube_ref *ref, const char *label,
                                   const char *value, json_t **ret, struct error *e);
/* Evicts a pod. Returns -EAGAIN at once if a disruption budget does not allow it. */
[[nodiscard]] int kube_evict(struct kube *k, const struct kube_ref *pod, struct error *e);

enum kube_patch { KUBE_PATCH_STRATEGIC, KUBE_PATCH_MERGE, KUBE_PATCH_JSON };
[[nodiscard]] int kube_patch(struct kube *k, const struct kube_ref *ref, enum kube_patch how,
                             const json_t *patch, json_t **ret, struct error *e);

/* Patches only the object's status, with a strategic merge patch. */
[[nodiscard]] int kube_patch_status(struct kube *k, const struct kube_ref *ref, const json_t *patch,
                                    struct error *e);

/* Does a server-side apply as KUBE_FIELD_MANAGER, and rejects unknown fields. Without `force`, returns
 * -EBUSY if another manager has set a field to a different value. */
[[nodiscard]] int kube_server_apply(struct kube *k, const json_t *object, bool force, json_t **ret,
                                    struct error *e);

/* Builds a reference that borrows its strings from the object. Returns -EINVAL if the object has no
 * apiVersion, kind or name. */
[[nodiscard]] int kube_ref_of(const json_t *object, struct kube_ref *ret, struct error *e);
/* Returns the borrowed string at a path of keys ("data", "kubeconfig", NULL), or NULL if there is no
 * string there. */
const char *kube_string(const json_t *object, ...) __attribute__((sentinel));
/* Returns the borrowed entry of status.conditions with this type, or NULL. */
const json_t *kube_condition(const json_t *object, const char *type);

enum { KUBE_SUBJECT_SIZE = 640 };
/* Formats a reference for messages, such as "ConfigMap kube-system/kubeadm-config". */
void kube_subject(const struct kube_ref *ref, char out[KUBE_SUBJECT_SIZE]);

#endif
