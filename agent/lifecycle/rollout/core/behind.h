/* The detection of a master that has missed a rollout, because its disk was restored from an earlier time.
 * Its old values look like the operator's edits, but `config accept` would undo the rollout on all masters.
 */
#ifndef AGENT_ROLLOUT_BEHIND_H
#define AGENT_ROLLOUT_BEHIND_H

#include "agent/state/generation/document.h"

#define BEHIND_REMEDY "triarch config apply --overwrite"

struct behind {
        bool needs_join;   /* it has missed an upgrade or a CA rotation, which BEHIND_REMEDY cannot repeat */
        char message[512]; /* with the remedy if `needs_join` */
};
/* Tests whether this master's configuration differs from the current generation, and is older. Reads its
 * files. `current` may be NULL. */
bool behind_find(const struct config *own, const json_t *current, struct behind *ret);
/* Fails with the message and the remedy if this master is behind, unless `overwrite` cures that. */
[[nodiscard]] int behind_refuse(const struct config *own, const json_t *current, bool overwrite,
                                struct error *e);

#endif
