/* What the verdict on a snapshot means for a recovery on this machine. Nothing is written. */
#ifndef AGENT_RECOVER_SOURCE_VERDICT_H
#define AGENT_RECOVER_SOURCE_VERDICT_H

#include "agent/lifecycle/recover/source.h"

/* Refuses an unusable snapshot, unless the machine under `root` has the files that it lacks. Adds to
 * `warnings` what a doubtful one may lack. The encryption keys are left to the caller, who tries those that
 * the machine will have. Any other source passes. */
[[nodiscard]] int source_check_verdict(const struct source *s, const char *root,
                                       struct snapshot_remarks *warnings, struct error *e);
/* Appends the newest better snapshot to the refusal of an unusable one. Looks beside it and in this master's
 * directory, and checks each candidate. `s` and `key` may be NULL. */
void source_name_better(const struct source *s, const char *root, const uint8_t *key, struct error *e);

#endif
