/* The rules by which a node that shuts down gives a Job the outcome of `kubectl drain`. Pure.
 *
 * By default, the Job controller counts a deleted pod as failed, but only if it sees the deletion before the
 * pod has succeeded. It then removes its finalizer. A Job with podFailurePolicy, podReplacementPolicy: Failed
 * or backoffLimitPerIndex goes by the exit status instead, and its pod keeps the finalizer. A kubelet may not
 * read Jobs, so only the controller manager's Lease tells such a Job from a controller that is down. */
#ifndef AGENT_HALT_JOB_RULES_H
#define AGENT_HALT_JOB_RULES_H

#include "agent/machine/runtime/cri_container.h"
#include <jansson.h>

#define HALT_JOB_FIELDS                                                                                      \
        "metadata{uid deletionTimestamp finalizers ownerReferences{kind controller} "                        \
        "annotations{" HALT_JOB_PER_INDEX "}} spec{hostPID} "                                                \
        "status{phase containerStatuses initContainerStatuses}"
#define HALT_JOB_PER_INDEX "batch.kubernetes.io/job-index-failure-count"

/* What the node has seen since the pod's deletion, and since the last failed request. Initially zero. */
struct halt_job_watch {
        double seconds;
        bool lease_unreadable; /* it does not exist, or the masters have not yet granted the permission */
        unsigned renewals;     /* by its present holder */
        time_t held_s;
        char acquired[40], renewed[40];
};
/* Notes the present state of the controller manager's Lease. */
void halt_job_note_lease(struct halt_job_watch *w, const json_t *lease);

enum halt_job_state {
        HALT_JOB_NONE,     /* no Job waits for the pod's result */
        HALT_JOB_HOST_PID, /* it may have requested the reboot, which a disruption would repeat for ever */
        HALT_JOB_RUNNING,  /* it must be deleted */
        HALT_JOB_UNSEEN,   /* the Job controller may have missed the deletion */
        HALT_JOB_COUNTED,  /* as a failure */
        HALT_JOB_PER_INDEX_STATUS, /* its exit status counts, but only until the Job's back-off has ended */
        HALT_JOB_BY_STATUS,        /* its exit status counts, unless the Job controller is merely slow */
};
/* Classifies a Pod with HALT_JOB_FIELDS, or NULL if it no longer exists. */
enum halt_job_state halt_job_state_of(const json_t *pod, const struct halt_job_watch *w);

struct halt_exit {
        const char *container;
        struct cri_exited result;
};
/* Enters a container's exit into the Pod's status, as the kubelet would. Returns 0 or -ENOMEM. */
int halt_job_note_exit(json_t *pod, const struct halt_exit *exit);
/* Returns the phase of a Pod whose containers have all stopped, or NULL if its status does not tell. */
const char *halt_job_final_phase(const json_t *pod);

#endif
