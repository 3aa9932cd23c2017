/* The repair of a master whose step in a rotation was interrupted, before its control plane starts again.
 * The plan stays on disk after its rollout, so both functions change only files that have exactly the other
 * state of that plan. They return 0, or a negative errno with *e. */
#ifndef AGENT_ROTATION_RESUME_H
#define AGENT_ROTATION_RESUME_H

#include "agent/base/config/settings.h"

/* At boot: reverts keys that are ahead of the manifests. The pods would load those keys, and a rollback would
 * then see no reason to restart them. */
[[nodiscard]] int rotation_match_manifests(struct error *e);
/* For a recovery, which drops the rollout: reverts keys and manifests that are ahead of the configuration. */
[[nodiscard]] int rotation_match_configuration(const struct config *own, struct error *e);

#endif
