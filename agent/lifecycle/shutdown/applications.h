/* Stopping of the applications on tainted nodes. Their pods are deleted with their own grace periods, and the
 * replacements stay pending. They are not evicted, because no PodDisruptionBudget can hold in a shutdown. */
#ifndef AGENT_SHUTDOWN_APPLICATIONS_H
#define AGENT_SHUTDOWN_APPLICATIONS_H

#include "agent/base/clients/kube.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/shutdown/providers.h"
#include "agent/lifecycle/shutdown/record.h"

struct shutdown_applications { /* initially zero */
        struct shutdown_providers providers;
        /* The UIDs of the pods that their nodes had before the taint, as keys. Others have bypassed it. */
        json_t *original;
        struct shutdown_round *last; /* what the last step saw */
        struct waiting replacement;  /* for a StatefulSet's missing pod */
};
void shutdown_applications_done(struct shutdown_applications *a);

enum shutdown_progress {
        SHUTDOWN_STEP_DONE,
        SHUTDOWN_STEP_WAITING, /* *e says for what */
};
/* Deletes the pods that are next. Returns an enum shutdown_progress, or a negative errno with *e. The pods
 * of a node that lacks the taint keep running. A long step ends early if the record in `etcd` shows a
 * cancellation. */
[[nodiscard]] int shutdown_applications_step(struct shutdown_applications *a, struct kube *k,
                                             const struct etcd_client *etcd, const json_t *nodes,
                                             const struct waiting *deadline, struct error *e);
/* Prints the pods that were still running in the last step, each with the reason. */
void shutdown_applications_report(const struct shutdown_applications *a);

#endif
