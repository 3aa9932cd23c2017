/* Restarts that have to be: what a component has read once and for all changes or ends, and only another
 * process has it anew. Which one is next follows from when its container was started, so nothing is noted
 * anywhere, and a restart by anybody else counts as well. Blocking.
 *
 *   controller-manager, scheduler   their kubeconfig was written since
 *   API server                      its certificate for the loopback, in memory alone, ends after a year;
 *                                   from Kubernetes 1.36 on /livez fails then
 *   API server, etcd                their port goes on with an older certificate than the file's
 * (agent/certs/verify_state.h)
 */
#ifndef AGENT_MAINTENANCE_RESTART_H
#define AGENT_MAINTENANCE_RESTART_H

#include "agent/config/settings.h"
#include "agent/maintenance/lock.h"

struct restart {
        enum lock_step step;
        const char *component; /* "kube-scheduler" */
        int64_t started_s;     /* of its container; 0: none runs */
        int64_t due_s;         /* from when on it has to be; INT64_MAX: nothing is known that wants it */
        int64_t ends_s;        /* when a server fails without it; INT64_MAX: not known */
};
enum { RESTARTS = 4 };

/* All of them, in the order in which they come. -ENOENT and others with *e: the container runtime does not
 * tell. */
int restart_list(const struct config *c, struct restart ret[RESTARTS], struct error *e);
/* The one that is due now; step LOCK_STEP_NONE: none is. */
void restart_plan(const struct restart list[RESTARTS], int64_t now_s, struct lock_due *ret);

/* Of a restart that a journal names. */
enum lock_effect restart_effect(const struct config *c, enum lock_step step);
/* Stops the container, if it is still the one that has to go; the kubelet starts the next one. Begins before
 * until_us (CLOCK_BOOTTIME), or not at all. */
enum lock_result restart_act(const struct config *c, enum lock_step step, uint64_t until_us, struct error *e);

/* Pure: since when an API server that was started then has to be restarted. The masters are some weeks apart,
 * so that what was started together is not due together. */
int64_t restart_api_due(const char *node, int64_t started_s);

#endif
