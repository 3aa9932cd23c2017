/* The detection of workers with a wrong clock. A kubelet writes its own time into its Lease every ten
 * seconds, so a time in the future is wrong, and so is a time long ago in a Lease that has just been renewed.
 * Pure. */
#ifndef AGENT_RECHECK_LEASE_CLOCKS_H
#define AGENT_RECHECK_LEASE_CLOCKS_H

#include "agent/base/common/node_findings.h"

enum { LEASE_CLOCKS_MAX = 32 };

struct lease_clocks { /* one listing of the Leases; starts as zeros, except the time */
        int64_t at_s; /* by this master's clock, before the request */
        struct lease_clock {
                char node[NODE_NAME_SIZE];
                int64_t renewed_s; /* by the node's clock */
                int64_t wrong_s;   /* the listing that has shown an error; 0: the Lease is only old */
        } v[LEASE_CLOCKS_MAX];     /* those that differ from `at_s` */
        size_t n;
};
/* Adds the Lease of a worker, which has arrived at now_s. */
void lease_clocks_observe(struct lease_clocks *now, const struct lease_clocks *before, const char *node,
                          int64_t renewed_s, int64_t now_s);
/* Adds a finding for each wrong clock. `master` is this node. */
void lease_clocks_report(const struct lease_clocks *all, const char *master, struct node_findings *out);

#endif
