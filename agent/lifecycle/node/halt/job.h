/* The requests for a Job's pod on a node that shuts down, with the kubelet's credentials. job_rules.h has the
 * reasons. Each function prints its result, and may run in a thread. */
#ifndef AGENT_HALT_JOB_H
#define AGENT_HALT_JOB_H

#include "agent/lifecycle/node/halt/api.h"
#include "agent/lifecycle/node/halt/job_rules.h"

struct halt_job {
        const struct halt_api *api;
        const struct cri_running *container; /* any of the pod */
        const struct waiting *limit;         /* of the stage */
        bool api_responds;                   /* it has done so during this shutdown */

        /* Initially zero. */
        size_t server;
        bool deleted;
        struct waiting since_deletion;
};

/* Sets DisruptionTarget, deletes the pod, and waits for the Job controller. Returns false, with the reason in
 * *e, if an exit status of 0 could complete the Job although `kubectl drain` would not let it. */
[[nodiscard]] bool halt_job_interrupt(struct halt_job *j, struct error *e);
/* Reports the end of the deleted pod in place of the kubelet, so that its Job need not wait for the boot. */
void halt_job_report(struct halt_job *j, const struct halt_exit *exits, size_t n);

#endif
