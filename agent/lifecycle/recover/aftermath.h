/* The state of the old cluster that a recovery must not leave as it is: triarch's keys in etcd, which
 * database_each() omits, and triarch's records on the Nodes. tests/net/test_recover_aftermath.sh lists them.
 */
#ifndef AGENT_RECOVER_AFTERMATH_H
#define AGENT_RECOVER_AFTERMATH_H

#include "agent/lifecycle/recover/job.h"

struct kube;

/* omitted.c */
/* Saves the operator's choices from the source's omitted keys, and names a rollout that is dropped. Returns
 * 0, or a negative errno with *e. */
[[nodiscard]] int recover_omitted_store(const struct recover *x, struct error *e);
/* Writes those choices to the new etcd. Returns the same. */
[[nodiscard]] int recover_omitted_apply(const struct recover *x, struct error *e);

/* nodes.c: a failure is only a warning, because the cluster works. */
/* Saves the operator's labels and taints of a lost master, before its Node is deleted. */
void recover_keep_marks(const struct recover *x, struct kube *k, const char *node);
/* Lists the volumes that were on a master's disk, also before its Node is deleted. */
void recover_list_volumes(struct kube *k, const char *node);
/* Removes the records that describe a lost machine or a dropped rollout from the remaining Nodes. */
void recover_clean_nodes(const struct recover *x, struct kube *k);

/* missing.c */
/* Prints what has not come back. `triarch status` shows the same findings. */
void recover_print_missing(const struct recover *x);

#endif
