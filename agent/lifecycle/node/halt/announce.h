/* The requests that a node sends to the API before it stops its pods, with the kubelet's credentials. */
#ifndef AGENT_HALT_ANNOUNCE_H
#define AGENT_HALT_ANNOUNCE_H

#include "agent/base/common/wait.h"

struct halt_announcement {
        const char *node;
        const char *servers[2]; /* tried in turn. NULL: that of kubelet.conf */
        struct waiting limit;
        int sidecars_fd; /* receives the text for halt_turn_of(): the runtime does not know the sidecars */
};
/* Announces the shutdown, and then gives the masters and kube-proxy the rest of the time. Returns earlier if
 * the API is down. Prints the result. A slow name server or API server can make it exceed the limit. */
void halt_announce(const struct halt_announcement *a);

#endif
