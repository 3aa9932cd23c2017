/* What a node that shuts down knows about its pods, beyond the runtime's list of containers. It comes from
 * the API if that responds, and otherwise from the labels that Kubernetes' controllers give their pods. Pure.
 */
#ifndef AGENT_HALT_PODS_H
#define AGENT_HALT_PODS_H

#include "agent/machine/runtime/cri_running.h"
#include <jansson.h>

struct halt_pod {
        char uid[40];
        bool of_job; /* or it may be */
        bool of_daemon_set;
        bool critical;       /* the kubelet would stop it last */
        char sidecars[1024]; /* a newline and "NAME\n" for each, in the order of their stop */
};

enum { HALT_PODS_MAX = 2048 };
struct halt_pods { /* initially zero. It has no pointers, so that a child process can fill it */
        size_t n;
        struct halt_pod v[HALT_PODS_MAX];
};

#define HALT_POD_FIELDS                                                                                      \
        "metadata{uid ownerReferences{kind controller}} spec{priority initContainers{name restartPolicy}}"
/* Adds a Pod with those fields, if there is room. It is a kube_object_fn for a struct halt_pods. */
int halt_pods_add(void *pods, const json_t *object, bool deleted);
/* Returns the pod of a container. */
struct halt_pod halt_pod_of(const struct halt_pods *pods, const struct cri_running *x);
/* Returns a container's turn within its pod: 0 for the main containers, and then 1, 2, ... for the sidecars.
 */
size_t halt_turn_of(const struct halt_pod *pod, const char *container);

#endif
