/* The firewall of a master whose configuration changes. Ports that both configurations need are left alone.
 */
#ifndef AGENT_HOST_FIREWALL_H
#define AGENT_HOST_FIREWALL_H

#include "agent/machine/host/parts.h"

/* Lists the ports that a master needs with `to`, but not with `from`. Pure. */
size_t host_ports_added(const struct config *from, const struct config *to,
                        struct host_port out[HOST_MAX_PORTS]);
/* Opens in firewalld the ports that ctx->config adds to `before`. Closes those that it drops, if triarch has
 * opened them. Does nothing unless firewalld is running. Returns 0, or a negative errno with *e. */
int host_firewall_change(struct phase_ctx *ctx, const struct config *before, struct error *e);

#endif
