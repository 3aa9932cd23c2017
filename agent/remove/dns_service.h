/* triarch-dns.service: keeps CoreDNS on two nodes (agent/dns/move.h), and withdraws the pods of a machine
 * that is down (agent/dns/failover.h). It runs on every master, and talks to the local API server only. */
#ifndef AGENT_REMOVE_DNS_SERVICE_H
#define AGENT_REMOVE_DNS_SERVICE_H

#include "agent/base/error.h"

/* Runs until the process is killed. Returns 0 on a witness or without a cluster, and a negative errno with *e
 * if the configuration cannot be read. */
int dns_service_run(struct error *e);

#endif
