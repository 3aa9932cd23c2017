/* The restart of static pods with other manifests. Overwriting a manifest works too, but is slow:
 *
 *  - A stopping API server finishes its requests and then waits for its watches, which never end, until the
 *    kubelet kills it after 30 seconds.
 *  - The kubelet cannot start a pod while the previous one of that name terminates, and tries again only
 *    after 10 to 15 seconds.
 *  - Before the kubelet starts a pod, it replaces the mirror pod. If it uses the local API server and the pod
 *    is that server's etcd, each of these requests hangs until it times out.
 *
 * So the manifests are hidden from the kubelet until the old containers have exited, and a local API server
 * stays down until its etcd runs again. A kubelet that ignores the removal is restarted. The pods first
 * hand over their roles (agent/lifecycle/maintenance/handover.h). Blocks for a few seconds. */
#ifndef AGENT_ROLLOUT_POD_RESTART_H
#define AGENT_ROLLOUT_POD_RESTART_H

#include "agent/lifecycle/rollout/apply/pace.h"

/* Gives the pods in `parts` their manifests of state `w`. etcd is not stopped after `until_us`, when the
 * probe that allowed it has expired. After an error, some pods may have their manifests. */
[[nodiscard]] int pod_restart(const struct config *c, const struct plan *plan, unsigned parts,
                              enum plan_direction w, uint64_t until_us, struct error *e);

/* A kubelet of another minor version computes other hashes for the static pods. It starts the new pods before
 * it stops the old ones, so they find their ports in use, exit, and wait out a back-off of 10 to 30 seconds.
 * Without the manifests it only stops the old ones. triarch leaves that to the kubelet, so that the pods keep
 * running if the new kubelet does not work.
 *
 * Call pod_restart_hide_all() while no kubelet runs, and pod_restart_by_kubelet() once the new one has
 * started; `failures` is unit_failures() at that start. It waits for the old containers while that kubelet
 * runs, which can take minutes. Then it puts the manifests back, and returns true if they had exited. */
void pod_restart_hide_all(const struct config *c);
bool pod_restart_by_kubelet(const struct config *c, unsigned failures);

struct pod_restart_wait { /* starts as zero */
        unsigned running;
        bool outage; /* etcd or the API server has exited, at outage_s */
        double outage_s;
};
/* Takes a sample of the old pods that run (PACE_PART), and returns true if that wait continues. Waiting costs
 * nothing while they serve, so the limit is generous until then and short afterwards. Pure. */
bool pod_restart_waits(struct pod_restart_wait *o, unsigned running, double elapsed_s);

/* Puts back the manifests that are still hidden, because a process was killed or the power failed. */
void pod_restart_resume(void);

#endif
