/* triarch-dns.service: keeps CoreDNS on two nodes (agent/failover/dns/move.h), and withdraws the pods of a
 * machine that is down (agent/failover/dns/failover.h). It runs on every master, and talks to the local API
 * server only. */
#ifndef AGENT_DNS_SERVICE_H
#define AGENT_DNS_SERVICE_H

#include "agent/base/config/settings.h"

/* Reads the name of the master that holds the maintenance lock, or "" if it is free. Returns a negative errno
 * with *e on failure. */
typedef int (*dns_lock_holder_fn)(const struct config *c, unsigned timeout_ms, char *out, size_t size,
                                  struct error *e);

/* Runs until the process is killed. Returns 0 on a witness or without a cluster, and a negative errno with *e
 * if the configuration cannot be read. */
int dns_service_run(dns_lock_holder_fn lock_holder, struct error *e);

#endif
