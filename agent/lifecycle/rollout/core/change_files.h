/* The files that flags name, during a change: the checks on each master, their comparison between masters,
 * and the shared files of the two generations. `root` is "" except in tests. */
#ifndef AGENT_ROLLOUT_CHANGE_FILES_H
#define AGENT_ROLLOUT_CHANGE_FILES_H

#include "agent/lifecycle/rollout/core/plan.h"

/* Adds a finding for each file that a program would lack after the plan. It is an error if the change would
 * restart that program. Returns the "files" of preview_wire.h: {HOST PATH: {"digest", "mustMatch"}}. */
json_t *change_files_check(const char *root, const struct transition *t, const struct plan *plan);
/* Adds a finding for each file that differs between the answers of two masters. */
void change_files_compare(const json_t *answers, json_t *findings);
/* Prints which shared files change. Shows lines only for kinds of files that cannot hold secrets. */
void change_files_print(const char *root, const struct transition *t, FILE *f);
/* Stores the shared files of both generations, so that neither the rollout nor a rollback needs etcd. */
[[nodiscard]] int change_files_prepare(const char *root, const struct transition *t, struct error *e);

#endif
