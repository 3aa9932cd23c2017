/* Access to the current generation for a joining master. The generation is read from etcd, because the
 * bundle has a fixed list of entries. */
#ifndef AGENT_JOIN_GENERATION_H
#define AGENT_JOIN_GENERATION_H

#include "agent/setup/join/context.h"

/* Records the number of the generation that was current at enrollment, unless it is 0. */
[[nodiscard]] int join_generation_note(const struct join *join, int64_t number, struct error *e);
/* Returns true if `generation` is not the one that this machine enrolled with. */
bool join_is_outdated_by(const struct join *join, const json_t *generation);
struct lost;
/* Tells whether the cluster was recovered after this machine enrolled. */
bool join_predates_recovery(const struct join *join, const struct lost *lost);
/* Fails if the cluster was recovered, or its configuration has changed, since this machine enrolled. */
[[nodiscard]] int join_check_generation(struct join *join, struct error *e);
/* Checks only the encryption keys, once this machine is an etcd member. From then on a rollout waits for it.
 */
[[nodiscard]] int join_check_keys(struct join *join, struct error *e);
/* Returns -ESTALE if this machine would run plain VRRP in a cluster that uses the lease. */
[[nodiscard]] int join_check_election(struct join *join, struct error *e);
/* Writes the patches of the current generation to this machine, and adds them to its configuration. */
[[nodiscard]] int join_patches(struct join *join, struct error *e);

#endif
