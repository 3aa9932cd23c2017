/* The firewall, beyond the phase host/firewall (parts.h). */
#ifndef AGENT_HOST_FIREWALL_H
#define AGENT_HOST_FIREWALL_H

#include "agent/machine/host/parts.h"

bool host_needs_port(const struct config *c, bool worker, const struct host_port *p);
/* Lists the ports that a master needs with `to`, but not with `from`. Pure. */
size_t host_ports_added(const struct config *from, const struct config *to,
                        struct host_port out[HOST_MAX_PORTS]);
/* Opens in firewalld the ports that ctx->config adds to `before`. Closes those that it drops, if triarch has
 * opened them. Does nothing unless firewalld is running. Returns 0, or a negative errno with *e. */
[[nodiscard]] int host_firewall_change(struct phase_ctx *ctx, const struct config *before, struct error *e);
/* Prints what to allow if a packet filter other than a running firewalld blocks traffic, or will after a
 * boot. */
void host_firewall_advise(const struct phase_ctx *ctx);
/* Prints the firewalld policy that a pod network without a tunnel needs. `zone` is that of the other nodes.
 */
void host_firewall_advise_policy(const struct phase_ctx *ctx, const char *zone);

#endif
