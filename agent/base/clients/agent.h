/* Client for the running agent's control socket. Calls block for a few seconds at most and are meant for
 * commands. */
#ifndef AGENT_CLIENTS_AGENT_H
#define AGENT_CLIENTS_AGENT_H

#include "agent/base/common/error.h"
#include <jansson.h>

/* Fetches the agent's status report (status/report.h), which the caller owns. Returns 0, or a negative
 * errno with *e if the socket is unreachable or the peer is not an agent. */
[[nodiscard]] int agent_status(const char *socket_path, json_t **ret, struct error *e);

/* Sends a request that changes state, which requires root. `body` is JSON, or "{}" if there are no
 * parameters. *ret (may be NULL) receives the response, which the caller owns. Returns 0, -ENOENT if no
 * agent is running, -EPERM if the caller is not root, -EBUSY if the agent's state does not allow the
 * request (HTTP 409), or -EINVAL if the agent rejects it for another reason. *e holds the "error" field of
 * a rejection. */
[[nodiscard]] int agent_post(const char *socket_path, const char *path, const char *body, json_t **ret,
                             struct error *e);

#endif
