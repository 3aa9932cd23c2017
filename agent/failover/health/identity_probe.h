/* The probe of the cluster identity check (identity.h). It needs root, and blocks. */
#ifndef AGENT_HEALTH_IDENTITY_PROBE_H
#define AGENT_HEALTH_IDENTITY_PROBE_H

#include "agent/base/common/error.h"

/* Starts a thread that repeats the check, so that no other work delays it. The thread also starts
 * triarch-etcd-guard.service while etcd's manifest needs it. libcurl must be initialized. */
struct identity_probe;
[[nodiscard]] int identity_probe_start(struct identity_probe **ret, struct error *e);
/* Waits for the current round, and frees the probe. Accepts NULL. */
void identity_probe_stop(struct identity_probe *p);
DEFINE_CLEANUP(struct identity_probe *, identity_probe_stop)

#endif
