/* The thread that transfers the leadership of the local etcd member when the agent orders it (orders.h). The
 * service's main thread cannot do that, because a sick leader blocks its requests to the API. */
#ifndef AGENT_NODES_LEADERSHIP_H
#define AGENT_NODES_LEADERSHIP_H

#include "agent/base/config/settings.h"

struct leadership;
/* Starts the thread, which copies what it needs from `c`. Does nothing with an external etcd. Call
 * curl_global_init() first. Returns 0, or a negative errno with *e. */
[[nodiscard]] int leadership_start(const struct config *c, struct leadership **ret, struct error *e);
/* Follows a change of etcd's election timeout. Accepts NULL. */
void leadership_configure(struct leadership *l, const struct config *c);
/* Waits for the thread to end, which takes seconds during a transfer. Accepts NULL. */
void leadership_free(struct leadership *l);

#endif
