/* The rules that tell a crash loop from the restarts of a normal start. Pure. */
#ifndef AGENT_INIT_CRASH_LOOP_H
#define AGENT_INIT_CRASH_LOOP_H

#include "agent/machine/runtime/cri_container.h"

struct kubelet_exits { /* starts as zero */
        bool sampled;
        unsigned counter, exits;
};
/* Takes a sample of unit_failures(), `elapsed_s` after the wait began. Returns true for a crash loop. Exits
 * before the first sample do not count, because a packaged kubelet restarts until it is configured. Nor do
 * exits that stop within 15 seconds, as they do when the container runtime is still starting. */
bool crash_loop_kubelet(struct kubelet_exits *k, unsigned counter, double elapsed_s);

struct pod_exits {        /* starts as zero */
        int64_t first_us; /* when the first of a series of short-lived containers was created */
};
/* Takes a sample of the pod's newest exited container. Returns true for a crash loop: containers have failed
 * right after their start, both before and after a back-off of the kubelet. The last one must have been
 * created after `since_us`, because the operator may have fixed the cause of older exits.
 *
 * A container that ran longer does not count. An API server exits after it has waited 20 seconds for etcd,
 * and on a slow machine any component can lose its lease or fail a probe. */
bool crash_loop_pod(struct pod_exits *p, const struct cri_exited *last, int64_t since_us);

#endif
