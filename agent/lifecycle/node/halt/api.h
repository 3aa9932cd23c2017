/* The requests that a node sends to the API when it shuts down, with the kubelet's credentials. Each function
 * prints its result. A slow name server or API server can make it exceed its time. */
#ifndef AGENT_HALT_API_H
#define AGENT_HALT_API_H

#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/halt/pods.h"

struct halt_api { /* borrowed */
        const char *node;
        const char *servers[2]; /* tried in turn. NULL: that of kubelet.conf */
};

/* Announces the shutdown, lists the node's pods, and then gives the masters and kube-proxy the rest of the
 * time. Returns earlier if the API is down. A clone of a running node does neither. */
void halt_announce(const struct halt_api *api, const struct waiting *limit, struct halt_pods *ret);

#endif
