/* The operator's controls for a rollout: start, retry and rollback. They change the record in etcd, and the
 * masters then act on it. Errors are negative, with *e set. */
#ifndef AGENT_ROLLOUT_CONTROL_H
#define AGENT_ROLLOUT_CONTROL_H

#include "agent/lifecycle/rollout/propose/preview.h"

/* Returns -EBUSY and sets *e if a rollout or a join is in progress. */
[[nodiscard]] int rollout_check_idle(const struct session *s, struct error *e);
/* Stores the proposal as a new rollout. `shown` is its preview, which gives the order of the masters. */
[[nodiscard]] int rollout_start(struct session *s, const struct proposal *p,
                                const struct record_options *options, const struct preview *shown,
                                struct error *e);

/* Changes s->record in memory, and returns 0 to have it stored. */
typedef int (*rollout_update_fn)(struct session *s, const void *userdata, struct error *e);
/* Applies `update` to the record of the rollout in progress, and stores it. The masters also write the
 * record, so after a conflict it is reloaded and the update is repeated. */
[[nodiscard]] int rollout_update(struct session *s, rollout_update_fn update, const void *userdata,
                                 struct error *e);
/* Restarts the rollout in s->record if `again` is set. Otherwise fails if it is halted or being rolled
 * back. */
[[nodiscard]] int rollout_retry(struct session *s, bool again, struct error *e);
/* Turns the rollout in s->record into a rollback. After etcd's point of no return, drops the rest of the
 * route instead, or fails if there is no rest. */
[[nodiscard]] int rollout_roll_back(struct session *s, struct error *e);
/* Returns true if `undo` continues the rollout in progress instead of rolling it back. This is the case if an
 * earlier `undo` started it, and it is running normally or `again` is set. */
bool rollout_undo_continues(const struct record *rec, bool again);

#endif
