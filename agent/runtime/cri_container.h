/* The container of a static pod on this machine, found by the labels that the kubelet gives it. To stop it is
 * to restart it: the kubelet starts another one, whose id is new. Blocking, as agent/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_CONTAINER_H
#define AGENT_RUNTIME_CRI_CONTAINER_H

#include "agent/runtime/cri.h"

struct cri_container {
        char id[128];
        int64_t started_us; /* wall clock, since 1970: what it has read of files was there then */
};

/* The running container of the static pod `name` ("kube-apiserver") of the node `node`, of several the
 * newest. 1: *ret has it; 0: none runs; negative errno with *e. */
int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e);
/* Does the same for the container `name` of the static pod `pod`, such as a sidecar. */
int cri_container_find_in(struct cri *c, const char *pod, const char *name, const char *node,
                          struct cri_container *ret, struct error *e);
/* Runs a command in the container and waits for its exit status. -ENOEXEC: the command could not start. */
int cri_container_exec(struct cri *c, const char *id, const char *const *argv, unsigned timeout_s,
                       int32_t *ret_status, struct error *e);

struct cri_exited {
        int64_t created_us; /* as started_us */
        int32_t status;
};
/* The same of those that have ended. */
int cri_container_exited(struct cri *c, const char *name, const char *node, struct cri_exited *ret,
                         struct error *e);

/* Have it stopped: SIGTERM (or what its image says), after grace_s seconds SIGKILL. Returns when it has
 * ended; one that is gone is no error. */
int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e);

#endif
