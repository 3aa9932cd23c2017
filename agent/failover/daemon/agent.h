/* The node agent: one event loop that runs the virtual routers, the health checks, the control socket and
 * the loopback HTTP endpoints. Under systemd it sends READY, STATUS and watchdog notifications. It also
 * runs without systemd. */
#ifndef AGENT_DAEMON_AGENT_H
#define AGENT_DAEMON_AGENT_H

#include "agent/base/config/settings.h"

/* Runs until SIGTERM or SIGINT, then releases the VIP. Resolves the configured interface and addresses as
 * soon as the interface exists. Returns the exit status.
 *
 * `keep` means that another program on this machine may hold the VIPs and is about to exit
 * (adopt/master.h). No VIP is then removed as stale, the routers start as soon as this machine is healthy,
 * and a router whose VIPs are present starts as active. */
int agent_run(struct config *c, bool keep);

#endif
