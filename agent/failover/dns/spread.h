/* The periodic check that keeps CoreDNS on two nodes (agent/failover/dns/move.h). */
#ifndef AGENT_DNS_SPREAD_H
#define AGENT_DNS_SPREAD_H

#include "agent/base/config/settings.h"
#include "agent/failover/dns/pods.h"

/* Reads the name of the master that holds the maintenance lock, or "" if it is free. Returns a negative errno
 * with *e on failure. */
typedef int (*dns_lock_holder_fn)(const struct config *c, unsigned timeout_ms, char *out, size_t size,
                                  struct error *e);

struct dns_spreader {
        dns_lock_holder_fn lock_holder;
        struct dns_pods pods;
        int64_t list_us, move_us; /* when the next check is due; the earliest time for the next move */
};

/* Reloads the pods, and performs one step of a move if necessary. Returns true if e->message describes a
 * step or its failure. */
[[nodiscard]] bool dns_spread(struct dns_spreader *s, struct kube *k, const struct config *c,
                              struct error *e);

#endif
