/* The daily snapshot that each master takes of itself (triarch-snapshot.timer), and its encrypted copy in
 * the configured directory. Other operations add theirs; retention.h says how long each stays. */
#ifndef AGENT_SNAPSHOT_DAILY_H
#define AGENT_SNAPSHOT_DAILY_H

#include "agent/lifecycle/snapshot/save.h"
#include "agent/state/generation/record.h"

/* The result of a run. A path is "" if that file was not written. */
struct snapshot_day {
        char file[PATH_MAX], copy[PATH_MAX];
        struct snapshot_verdict verdict;
};
/* Returns the reason why this machine takes no snapshots by itself, or NULL if it does. */
const char *snapshot_skip_reason(const char *root, const struct config *c);
/* Tells whether this master has a good snapshot of its present cluster. */
bool snapshot_exists(const char *root, const struct config *c);
/* Takes the daily snapshot and copies it. Returns 1 on success, 0 with the reason in *ret_why if this
 * machine takes no snapshots, or a negative errno with *e. A snapshot that is not good is saved and copied,
 * but is an error. After an error, ret->file is set if the snapshot itself was saved, and ret->copy if the
 * copy was. Records the outcome (outcome.h). */
[[nodiscard]] int snapshot_daily(const char *root, const struct config *c, snapshot_warn_fn warn,
                                 struct snapshot_day *ret, const char **ret_why, struct error *e);
/* Does the same in a separate series, so that a day of power failures does not replace a week of snapshots.
 */
[[nodiscard]] int snapshot_for_shutdown(const struct config *c, snapshot_warn_fn warn,
                                        struct snapshot_day *ret, const char **ret_why, struct error *e);
/* Takes an additional snapshot in the same directory, without a copy and without deleting good snapshots.
 * Waits up to a minute for another one. Returns 0, or a negative errno with *e. If the snapshot is not good,
 * that is only passed to `warn`. */
[[nodiscard]] int snapshot_daily_extra(const char *root, const struct config *c, snapshot_warn_fn warn,
                                       struct snapshot_day *ret, struct error *e);
/* Does the same for the current stage of a rollout. The snapshot from before an upgrade is kept longer, and
 * gets a copy. A share that fails or hangs causes only a warning, and the next daily run adds the copy.
 * Fails if the data is doubtful or its keys do not decrypt it, because a rollback could not use it. */
[[nodiscard]] int snapshot_for_rollout(const char *root, const struct config *c, const struct record *rec,
                                       snapshot_warn_fn warn, struct snapshot_day *ret, struct error *e);

#endif
