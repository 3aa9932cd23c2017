/* The changes that a shutdown makes to pods. Errors are as in agent/base/clients/kube.h, except that a pod
 * that no longer exists is not an error.
 *
 * An admission webhook that is down can cost seconds for each pod. So once the failed writes in a namespace
 * have taken a few seconds, a writer returns -EAGAIN for that namespace without a request. */
#ifndef AGENT_SHUTDOWN_WRITER_H
#define AGENT_SHUTDOWN_WRITER_H

#include "agent/lifecycle/shutdown/pods.h"

struct shutdown_writer { /* for one kind of write; initially zero. The items of kube_parallel() may share it
                          */
        json_t *lost_us, *failed_us; /* by namespace: that time, and the end of the last failed write */
        struct error failure;        /* of the last request that failed */
};
void shutdown_writer_done(struct shutdown_writer *w);

/* Sets the condition DisruptionTarget as an eviction does. Skips a pod whose controller is known to ignore
 * it. */
int shutdown_pod_mark(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod);
/* Deletes the pod with its grace period, but never a replacement with the same name. */
int shutdown_pod_delete(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod);

/* Removes the time limits of a pod's tolerations, and saves them in an annotation. Otherwise Kubernetes
 * deletes the pod if its node starts five minutes after the masters. */
int shutdown_pod_protect(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod);
/* Restores the limits, if the pod has that annotation. */
int shutdown_pod_unprotect(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod);

/* Lets the pod tolerate the current shutdown taints of an array of Nodes, or any such taint if they are many.
 */
int shutdown_pod_tolerate(struct shutdown_writer *w, struct kube *k, const struct shutdown_pod *pod,
                          const json_t *nodes);

#endif
