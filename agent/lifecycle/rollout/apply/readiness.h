/* The kubelet's verdict on a static pod, reached without waiting for the kubelet: all containers run, and all
 * probes in the manifest succeed. The kubelet itself needs minutes to restart a container whose probes fail,
 * and never restarts one that is only unready. Blocking. */
#ifndef AGENT_ROLLOUT_READINESS_H
#define AGENT_ROLLOUT_READINESS_H

#include "agent/base/config/settings.h"
#include "agent/failover/health/kubelet_probe.h"
#include "agent/machine/runtime/cri.h"

struct readiness {
        struct kubelet_probe_result probe; /* the first failure; a sidecar's counts as "not ready" at worst */
        unsigned delay_s;                  /* the failed probe's initial delay */
};

/* Returns a bit mask of the kinds of probes of the pod's main container that fail now. */
unsigned readiness_baseline(const struct config *c, const char *name);
/* Checks the pod `name`. HTTP 404 is tolerated for the probes in `baseline`: a change is not to blame for an
 * endpoint that was missing before it. `kept` may be NULL. */
void readiness_check(const struct config *c, struct cri *cri, struct kept_connection *kept, const char *name,
                     unsigned baseline, struct readiness *ret);

#endif
