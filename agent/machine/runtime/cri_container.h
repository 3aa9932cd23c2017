/* Access to the containers of local static pods, which are found by the kubelet's labels. Stopping such a
 * container restarts it: the kubelet starts another one with a new ID. Calls block, as in
 * agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_CONTAINER_H
#define AGENT_RUNTIME_CRI_CONTAINER_H

#include "agent/machine/runtime/cri.h"

struct cri_container {
        char id[128];
        int64_t started_us; /* Unix time; the container cannot have read its files before this */
};

/* Finds the newest running container of the static pod `name` ("kube-apiserver") on the node `node`.
 * Returns 1 and sets *ret, 0 if none is running, or a negative errno with *e. */
[[nodiscard]] int cri_container_find(struct cri *c, const char *name, const char *node,
                                     struct cri_container *ret, struct error *e);
/* Does the same for the container `name` of the static pod `pod`, such as a sidecar. */
[[nodiscard]] int cri_container_find_in(struct cri *c, const char *pod, const char *name, const char *node,
                                        struct cri_container *ret, struct error *e);
/* Runs a command in the container and waits for its exit status. -ENOEXEC: the command could not start. */
[[nodiscard]] int cri_container_exec(struct cri *c, const char *id, const char *const *argv,
                                     unsigned timeout_s, int32_t *ret_status, struct error *e);

struct cri_exited {
        int64_t created_us, finished_us; /* Unix time */
        int32_t status;
};
/* Returns 1 and sets *ret, except for `created_us`, if the container has exited. Returns 0 if it has not, or
 * no longer exists. */
[[nodiscard]] int cri_container_result(struct cri *c, const char *id, struct cri_exited *ret,
                                       struct error *e);
/* Works like cri_container_find(), but finds the newest container that has exited. */
[[nodiscard]] int cri_container_exited(struct cri *c, const char *name, const char *node,
                                       struct cri_exited *ret, struct error *e);

/* Stops a container with SIGTERM (or the image's stop signal), and with SIGKILL after grace_s seconds.
 * Returns when it has exited. A container that no longer exists is not an error. */
[[nodiscard]] int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e);

#endif
