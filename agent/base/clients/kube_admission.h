/* Writes that admission control may block. The HTTP status of a blocked write is also that of other
 * failures, so only the API server's message tells them apart. */
#ifndef AGENT_CLIENTS_KUBE_ADMISSION_H
#define AGENT_CLIENTS_KUBE_ADMISSION_H

#include "agent/base/clients/kube.h"

/* The API server waits up to 30 s for a webhook. Only a client that waits longer learns its name. */
enum { ADMISSION_TIMEOUT_MS = 35000 };

bool admission_webhook_is_down(const struct error *e);
/* Tells whether a webhook is down, or a webhook or a policy has denied the request. */
bool admission_has_blocked(const struct error *e);
/* Checks whether a call failed because of the API server or etcd. A webhook that is down gives -EAGAIN too,
 * but affects only some writes. */
bool admission_api_is_down(int r, const struct error *e);

/* Does a forced server-side apply, unless the object exists with the same top-level fields. The metadata is
 * not compared. The API server calls the webhooks even for an apply that changes nothing. */
[[nodiscard]] int admission_apply_if_changed(struct kube *k, const json_t *object, struct error *e);
/* Creates an object as a server-side dry run. Errors are as in kube.h. */
[[nodiscard]] int admission_try_create(struct kube *k, const json_t *object, struct error *e);

#endif
