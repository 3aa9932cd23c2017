/* The operator's controls for maintenance: pause, resume, and release of the lock. Blocking. Errors are
 * negative, with *e set. */
#ifndef AGENT_MAINTENANCE_CONTROL_H
#define AGENT_MAINTENANCE_CONTROL_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/maintenance/work.h"

/* Starts triarch-upkeep.service, which completes any unfinished step on this machine and exits. If it
 * cannot be started, *e says why, and its timer starts it within an hour. */
[[nodiscard]] int maintenance_start_service(struct error *e);

/* Pauses automatic maintenance on all masters. An existing pause keeps its author and time. */
[[nodiscard]] int maintenance_pause(const struct config *c, struct error *e);
/* Removes the pause. The caller then starts the service. */
[[nodiscard]] int maintenance_resume(const struct config *c, struct error *e);

/* Releases the lock on behalf of a master that cannot release it itself. `rollout` is as in
 * lock_journal_parse(). */
[[nodiscard]] int maintenance_end_other(const struct config *config, const struct lock_step_type *rollout,
                                        const char *node, struct error *e);
enum maintenance_end {
        MAINTENANCE_NOT_BEGUN,
        MAINTENANCE_ENDED, /* the caller starts the service, which verifies and releases the lock */
};
/* Records that the maintenance of this machine is over. Returns an enum maintenance_end. With
 * MAINTENANCE_ENDED, *ret says what still delays the verification. */
[[nodiscard]] int maintenance_end_own(const struct config *config, const struct lock_step_type *rollout,
                                      struct work_status *ret, struct error *e);

#endif
