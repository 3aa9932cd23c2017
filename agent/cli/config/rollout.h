/* The decisions of `triarch rollout retry` and `triarch rollout undo`. Pure. */
#ifndef AGENT_CLI_CONFIG_ROLLOUT_H
#define AGENT_CLI_CONFIG_ROLLOUT_H

#include "agent/state/generation/record.h"

enum { RETRY_FOLLOW, RETRY_MASTERS, RETRY_ROLLBACK, RETRY_WORKERS };
/* Returns what `retry` does, or a negative value with *e if there is nothing to retry. During the masters'
 * rollout, `workers_left` means that it waits for workers that have failed. */
[[nodiscard]] int cmd_rollout_choose_retry(const struct record *rec, bool workers_left, struct error *e);

enum { UNDO_CONFIG, UNDO_UPGRADE, UNDO_ROTATION };
/* Returns the command that rolls back the rollout, or a negative value with *e if none does. */
[[nodiscard]] int cmd_rollout_choose_undo(const struct record *rec, struct error *e);

#endif
