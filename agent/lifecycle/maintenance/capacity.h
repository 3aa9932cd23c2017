/* The size of the cluster, compared with its pod network and with the limits of this master's components.
 * triarch only warns: the published recommendations for those limits differ too much for automatic tuning. */
#ifndef AGENT_MAINTENANCE_CAPACITY_H
#define AGENT_MAINTENANCE_CAPACITY_H

#include "agent/base/config/settings.h"

enum { CAPACITY_LARGE = 200 /* nodes */, CAPACITY_LOW_PERCENT = 80, CAPACITY_COMPONENTS = 4 };

struct capacity {
        size_t nodes;
        unsigned max_nodes; /* that can get a pod CIDR; UINT_MAX: not limited by Kubernetes */
        bool pod_network_low;
        const char
                *defaults[CAPACITY_COMPONENTS]; /* static; in a large cluster, the pods with default limits */
        size_t n_defaults;
};

/* Asks this master's API server, for at most two seconds, and reads the static pods' manifests. Needs root.
 * Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int capacity_read(const struct config *c, struct capacity *ret, struct error *e);

#endif
