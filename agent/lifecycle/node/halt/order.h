/* The order in which a node that shuts down stops its containers, and the time that each gets. Unlike a
 * drain, it has only the runtime's data, because the API may be down. Pure. */
#ifndef AGENT_HALT_ORDER_H
#define AGENT_HALT_ORDER_H

#include "agent/machine/runtime/cri_running.h"

enum halt_stage {
        HALT_APPLICATIONS,
        HALT_FILE_SERVERS, /* storage pods that need other storage pods */
        HALT_STORAGE,
        HALT_SYSTEM,        /* the network plugin, kube-proxy and DNS */
        HALT_CONTROL_PLANE, /* left to systemd */
};
/* Returns the stage of a container, which is the same for its whole pod. */
enum halt_stage halt_stage_of(const struct cri_running_list *all, const struct cri_running *x);
/* Returns the grace period of its pod. */
unsigned halt_grace_s(const struct cri_running *x);
/* Checks whether a path on the host is a pod's volume that may need a storage pod. */
bool halt_is_served_volume(const char *path);

/* Returns a container's turn within its pod: 0 for the main containers, and then 1, 2, ... for the sidecars.
 * `sidecars` has a line "POD_UID/CONTAINER" for each, in the order of their stop, and begins with a newline.
 */
size_t halt_turn_of(const struct cri_running *x, const char *sidecars);

#endif
