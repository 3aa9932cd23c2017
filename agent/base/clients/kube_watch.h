/* The requests that only a controller needs: lists without keeping the objects, watches, tokens for a
 * ServiceAccount, approvals and dry runs. Errors are as in kube.h. */
#ifndef AGENT_CLIENTS_KUBE_WATCH_H
#define AGENT_CLIENTS_KUBE_WATCH_H

#include "agent/base/clients/kube.h"

enum { KUBE_VERSION_SIZE = 32 };

/* Receives one borrowed object. Returns 0 or -ENOMEM. */
typedef int (*kube_object_fn)(void *userdata, const json_t *object, bool deleted);

/* Calls `fn` for each object of a kind, or only for ref->name if that is set. Only one object is parsed at a
 * time, without its managed fields. `ret_version` receives the list's resourceVersion, and may be NULL. */
[[nodiscard]] int kube_each(struct kube *k, const struct kube_ref *ref, kube_object_fn fn, void *userdata,
                            char ret_version[KUBE_VERSION_SIZE], struct error *e);

/* Requests a token that expires after `seconds`. *ret is malloc'ed and secret. */
[[nodiscard]] int kube_request_token(struct kube *k, const struct kube_ref *account, unsigned seconds,
                                     char **ret, struct error *e);

/* Approves a CertificateSigningRequest. Returns -EBUSY if it has changed since `csr` was read. */
[[nodiscard]] int kube_approve(struct kube *k, const json_t *csr, const char *reason, const char *message,
                               struct error *e);

/* Sends an empty patch as a server-side dry run, which passes admission but stores nothing. */
[[nodiscard]] int kube_try_rewrite(struct kube *k, const struct kube_ref *ref, struct error *e);

/* A set of up to three watches, each on a connection of its own. */
struct kube_watch;
/* `who` is borrowed until kube_watch_free(). */
[[nodiscard]] int kube_watch_new(const struct kube_identity *who, void *userdata, struct kube_watch **ret,
                                 struct error *e);
/* Sets how soon the watches that are added later notice a lost server. */
void kube_watch_keepalive(struct kube_watch *w, unsigned seconds);
/* Calls `fn` for the existing objects as kube_each() does, and from kube_watch_run() for each later change.
 */
[[nodiscard]] int kube_watch_add(struct kube_watch *w, const struct kube_ref *ref, kube_object_fn fn,
                                 struct error *e);
/* Adds the only watch of a set without an identity, and does not block. kube_watch_run() also delivers the
 * existing object. `server` is as for kube_open(). See kube_follow.h. */
[[nodiscard]] int kube_watch_add_object(struct kube_watch *w, const char *kubeconfig, const char *server,
                                        const struct kube_ref *ref, kube_object_fn fn, struct error *e);
/* Checks whether the API server has accepted that watch. */
bool kube_watch_is_open(const struct kube_watch *w);
/* Waits up to timeout_ms, and delivers the changes that have arrived. Returns a negative errno once a watch
 * has ended, which the API server does after an hour at the latest. Changes may then be lost, so the caller
 * must start again with a new set. */
[[nodiscard]] int kube_watch_run(struct kube_watch *w, unsigned timeout_ms, struct error *e);
void kube_watch_free(struct kube_watch *w);
DEFINE_CLEANUP(struct kube_watch *, kube_watch_free)

#endif
