/* The running containers, with what the kubelet has recorded in the runtime about stopping them. That needs
 * neither the kubelet nor the API. Errors are as in agent/machine/runtime/cri.h. */
#ifndef AGENT_RUNTIME_CRI_RUNNING_H
#define AGENT_RUNTIME_CRI_RUNNING_H

#include "agent/base/clients/pb.h"
#include "agent/machine/runtime/cri.h"

struct cri_running { /* all strings are owned, and NULL if the runtime does not report them */
        char *id, *sandbox, *name, *pod, *pod_uid, *namespace; /* never NULL */
        char *pre_stop, *ports;                                /* as JSON, from the Pod's container */
        char *grace, *deletion_grace;                          /* in seconds */

        /* cri_running_inspect() sets the rest. */
        char *pod_ip;
        bool host_network;
        struct {
                bool daemon_set, job;
                bool unread; /* so far, or the runtime has not reported them */
        } labels;            /* whether its pod has those that these controllers set */
        char **mounts;       /* the paths on the host */
        size_t n_mounts;
};
struct cri_running_list { /* initially zero */
        struct cri_running *v;
        size_t n;
};
void cri_running_list_done(struct cri_running_list *l);

/* Lists the running containers of all pods. */
[[nodiscard]] int cri_running_list(struct cri *c, struct cri_running_list *ret, struct error *e);
/* Reads the mounts, the network and the labels. A container that no longer exists is not an error. */
[[nodiscard]] int cri_running_inspect(struct cri *c, struct cri_running *x, struct error *e);

/* These parse the responses of ListContainers, ContainerStatus and PodSandboxStatus. They return 0, -EBADMSG
 * or -ENOMEM. Pure. */
int cri_running_read_list(void *list, struct pb_in *in);
int cri_running_read_mounts(void *container, struct pb_in *in);
int cri_running_read_sandbox(void *container, struct pb_in *in);

#endif
