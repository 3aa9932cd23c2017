/* Helpers for services that must keep working while an admission webhook is down and fails closed. */
#ifndef AGENT_SERVICES_ADMISSION_H
#define AGENT_SERVICES_ADMISSION_H

#include "agent/base/clients/kube.h"

/* Checks whether a call failed because of the API server or etcd. A webhook that is down gives -EAGAIN too,
 * but affects only some writes. */
bool admission_api_is_down(int r, const struct error *e);

/* Does a forced server-side apply, unless the object exists with the same top-level fields. The metadata is
 * not compared. The API server calls the webhooks even for an apply that changes nothing. */
int admission_apply_if_changed(struct kube *k, const json_t *object, struct error *e);

#endif
