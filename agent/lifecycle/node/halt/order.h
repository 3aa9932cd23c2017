/* The order in which a node that shuts down stops its containers, and the time that each gets. Unlike a
 * drain, it can do with the runtime's data, because the API may be down. Pure. */
#ifndef AGENT_HALT_ORDER_H
#define AGENT_HALT_ORDER_H

#include "agent/lifecycle/node/halt/pods.h"

enum halt_stage {
        HALT_APPLICATIONS,
        HALT_FILE_SERVERS, /* storage pods and critical pods that need other storage pods */
        HALT_STORAGE,
        HALT_NODE_AGENTS,   /* DaemonSets, which the applications may need, and which may need the network */
        HALT_SYSTEM,        /* the network plugin, kube-proxy, DNS, and other critical pods */
        HALT_CONTROL_PLANE, /* left to systemd */
};
/* Returns the stage of a container, which is the same for its whole pod. */
enum halt_stage halt_stage_of(const struct cri_running_list *all, const struct halt_pods *pods,
                              const struct cri_running *x);
/* Checks whether its pod has a volume that may need a storage pod. */
bool halt_has_served_volume(const struct cri_running_list *all, const struct cri_running *x);
/* Returns the grace period of its pod. */
unsigned halt_grace_s(const struct cri_running *x);
/* Checks whether a path on the host is a pod's volume that may need a storage pod. */
bool halt_is_served_volume(const char *path);

#endif
