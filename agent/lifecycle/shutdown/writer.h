/* The changes that a shutdown makes to pods. Errors are as in agent/base/clients/kube.h, except that a pod
 * that no longer exists is not an error.
 *
 * An admission webhook that is down can cost seconds for each pod. So once the failed writes in a namespace
 * have taken a few seconds, a writer returns -EAGAIN for that namespace without a request. */
#ifndef AGENT_SHUTDOWN_WRITER_H
#define AGENT_SHUTDOWN_WRITER_H

#include "agent/base/clients/kube_any.h"
#include "agent/lifecycle/shutdown/pods.h"

struct shutdown_writer { /* for one kind of write; the caller sets api.kube */
        struct kube_any api;
        json_t *lost_us;      /* by namespace */
        struct error failure; /* of the last request that failed */
};
void shutdown_writer_done(struct shutdown_writer *w);

/* Sets the condition DisruptionTarget as an eviction does, for the podFailurePolicy of a Job. */
int shutdown_pod_mark(struct shutdown_writer *w, const struct shutdown_pod *pod);
/* Deletes the pod with its grace period, but never a replacement with the same name. */
int shutdown_pod_delete(struct shutdown_writer *w, const struct shutdown_pod *pod);

/* Removes the time limits of a pod's tolerations, and saves them in an annotation. Otherwise Kubernetes
 * deletes the pod if its node starts five minutes after the masters. */
int shutdown_pod_protect(struct shutdown_writer *w, const struct shutdown_pod *pod);
/* Restores the limits, if the pod has that annotation. */
int shutdown_pod_unprotect(struct shutdown_writer *w, const struct shutdown_pod *pod);

/* Lets the pod tolerate the current shutdown taints of an array of Nodes. */
int shutdown_pod_tolerate(struct shutdown_writer *w, const struct shutdown_pod *pod, const json_t *nodes);

#endif
