/* The start of the groups, the Service addresses and the probes. It is attempted in rounds, until all that
 * they wait for exists. Other groups may hold leases meanwhile, so a round is a sequence of steps, and each
 * step leaves its blocking calls to the kernel queue or the worker. */
#ifndef AGENT_DAEMON_BRINGUP_H
#define AGENT_DAEMON_BRINGUP_H

#include "agent/failover/daemon/priv.h"

int agent_bringup_init(struct agent *a);
/* Runs the first round to its end, and blocks meanwhile. Call it before the loop runs. After a permanent
 * failure in any round, the loop exits. */
void agent_bringup_first(struct agent *a);
/* Count the jobs of the current step. The next step runs in the loop iteration after the last one has ended.
 */
void agent_bringup_job_begun(struct agent *a);
void agent_bringup_job_ended(struct agent *a);
void agent_bringup_done(struct agent *a); /* after the kernel queue has settled */

#endif
