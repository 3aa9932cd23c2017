/* The removal of a Job's running pod, after which the Job runs it again.
 *
 * A plain deletion is not enough. If the program exits with status 0 on SIGTERM, the pod succeeds and the Job
 * is complete (kubernetes#118310). Otherwise the pod uses up the backoffLimit. The Job controller counts only
 * pods with its finalizer (KEP-2307), so that is removed first, as the controller does to suspend a Job. */
#ifndef AGENT_CLIENTS_KUBE_JOB_H
#define AGENT_CLIENTS_KUBE_JOB_H

#include "agent/base/clients/kube.h"

#define KUBE_JOB_FINALIZER "batch.kubernetes.io/job-tracking"

enum kube_job_removal {
        KUBE_JOB_EVICT,
        KUBE_JOB_DELETE,
        KUBE_JOB_DELETE_STOPPED, /* the pod no longer runs, so it stays if it would count anyway */
};

/* Evicts or deletes the pod with that UID, with its grace period. A pod that has finished or is not removed
 * still counts. So does one whose finalizer cannot be removed, with a warning on stderr. A kubelet's
 * credentials suffice for its own pods. Errors are as in kube.h. */
int kube_job_interrupt(struct kube *k, const struct kube_ref *pod, const char *uid, enum kube_job_removal how,
                       struct error *e);

#endif
