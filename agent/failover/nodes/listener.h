/* The thread in which each node watches the masters' notice (notice.h), and releases its connections
 * (release.h). Without a notice, it only keeps the watch open. It logs to standard output. */
#ifndef AGENT_NODES_LISTENER_H
#define AGENT_NODES_LISTENER_H

#include "agent/base/common/error.h"
#include "agent/base/util/macros.h"

struct loss_listener;
/* Starts the thread. `local_server` is the URL of this node's own API server, or NULL. Call
 * curl_global_init() first. Returns 0, or a negative errno with *e. */
[[nodiscard]] int loss_listener_start(const char *kubeconfig, const char *local_server,
                                      struct loss_listener **ret, struct error *e);
/* Waits about a second for the thread to end. */
void loss_listener_free(struct loss_listener *l);
DEFINE_CLEANUP(struct loss_listener *, loss_listener_free)

#endif
