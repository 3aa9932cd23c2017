/* The health of kube-proxy, the pod network and CoreDNS, for init, check and status. An add-on that is not
 * installed is not listed. While all pods are ready, it costs three small requests and a list of the
 * DaemonSets. */
#ifndef AGENT_INIT_ADDON_HEALTH_H
#define AGENT_INIT_ADDON_HEALTH_H

#include "agent/base/clients/kube.h"
#include <time.h>

enum addon_state {                /* in ascending order of urgency */
                   ADDON_READY,   /* at least one pod is ready, and none has a fault of its own */
                   ADDON_WAITING, /* for the operator to install a pod network */
                   ADDON_STARTING,
                   ADDON_FAILING, /* a pod crashes, cannot start, or has not been ready for two minutes */
};
const char *addon_state_name(enum addon_state s); /* "failing" */

enum { ADDONS_MAX = 10, ADDON_NAME_SIZE = 254, ADDON_CAUSE_SIZE = 1024 };

struct addon_health {
        char name[ADDON_NAME_SIZE]; /* for a pod network of the operator, that of its DaemonSet */
        enum addon_state state;
        int ready, desired; /* pods */
        time_t created;
        char cause[ADDON_CAUSE_SIZE]; /* "" if ready; may contain any bytes from a log */
};
struct addon_healths {
        struct addon_health v[ADDONS_MAX];
        size_t n;
};

struct addon_query {
        struct kube *kube;
        const char *root, *node; /* this machine, whose container logs are read */
        time_t now;
};
/* Reads the health. Stops at the first request that fails; errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int addon_health_read(const struct addon_query *q, struct addon_healths *ret, struct error *e);
/* Reads that of kube-network-policies, which is not in the list because the cluster works without it. A pod
 * is ready only while its node enforces the policies. */
[[nodiscard]] int addon_health_read_policies(const struct addon_query *q, const json_t *daemon_set,
                                             struct addon_health *ret, struct error *e);

#endif
