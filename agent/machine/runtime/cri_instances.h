/* The sandboxes and containers that the kubelet has created, dead or alive, with the facts by which it finds
 * the newest one. Errors are as in agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_INSTANCES_H
#define AGENT_RUNTIME_CRI_INSTANCES_H

#include "agent/base/clients/pb.h"
#include "agent/machine/runtime/cri.h"

struct cri_instance {
        char id[128];
        char sandbox[128], name[64]; /* of a container; "" for a sandbox */
        char pod[256], namespace[64], pod_uid[64];
        bool is_sandbox;
        bool is_dead;       /* false if it runs, or if the runtime does not know */
        uint64_t attempt;   /* the kubelet counts it up for each replacement */
        int64_t created_ns; /* by the system clock of that moment */
        struct {
                bool replica; /* of a Deployment, StatefulSet or DaemonSet */
                bool job;
        } labels; /* whether a sandbox has those that these controllers set */
};
struct cri_instances { /* initially zero */
        struct cri_instance *v;
        size_t n;
};
void cri_instances_done(struct cri_instances *all);

[[nodiscard]] int cri_instances_list(struct cri *c, struct cri_instances *ret, struct error *e);
/* Removes a container, or a sandbox with its containers. One that no longer exists is not an error. */
[[nodiscard]] int cri_instance_remove(struct cri *c, const struct cri_instance *x, struct error *e);

/* These parse the responses of ListPodSandbox and ListContainers. They return 0, -EBADMSG or -ENOMEM. Pure.
 */
int cri_instances_read_sandboxes(void *all, struct pb_in *in);
int cri_instances_read_containers(void *all, struct pb_in *in);

#endif
