/* triarch-dns.service: withdraws the endpoints of lost nodes (agent/failover/nodes/verdict.h), and keeps
 * CoreDNS on two nodes (agent/failover/dns/spread.h). It also carries out the agent's orders about sick
 * masters (orders.h). It runs on every master. On a witness, it only probes and votes. */
#ifndef AGENT_NODES_SERVICE_H
#define AGENT_NODES_SERVICE_H

#include "agent/failover/dns/spread.h"

/* Runs until the process is killed. Returns 0 without a cluster, and a negative errno with *e if the
 * configuration cannot be read. */
[[nodiscard]] int loss_service_run(dns_lock_holder_fn lock_holder, struct error *e);

#endif
