/* Requests for paths of the API server that are not objects, such as /metrics. */
#ifndef AGENT_CLIENTS_KUBE_RAW_H
#define AGENT_CLIENTS_KUBE_RAW_H

#include "agent/base/clients/kube.h"

/* Gets the body, malloc'ed and NUL-terminated. Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int kube_get_raw(struct kube *k, const char *path, char **ret, struct error *e);
/* Tells whether the last request was sent, but its response did not arrive in time. */
bool kube_response_timed_out(const struct kube *k);

#endif
