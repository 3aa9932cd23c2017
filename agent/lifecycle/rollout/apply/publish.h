/* The cluster-wide stage of a rollout: one master updates the ConfigMaps and the add-ons, and waits for the
 * add-ons' pods. The state of the wait is kept on its disk. */
#ifndef AGENT_ROLLOUT_PUBLISH_H
#define AGENT_ROLLOUT_PUBLISH_H

#include "agent/lifecycle/rollout/core/plan.h"

/* Does what is possible now. Returns true when the stage is complete, and has then added its notes to *rec
 * and set rec->addons_failed. Otherwise *e says what it waits for. A rollback does not wait for the pods.
 * `stall_s` is as in struct addons_wait. */
[[nodiscard]] bool publish_step(const struct plan *plan, struct record *rec, int64_t stall_s,
                                struct error *e);

#endif
