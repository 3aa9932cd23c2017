/* The protection against a configuration file that is out of date. `config show` marks its output with the
 * current generation. Applying that file later must not revert what another command has changed since, but
 * its own earlier changes are no obstacle. Two optional fields of a generation tell these cases apart:
 *
 *      "source": {"file": "NODE:PATH", "generation": N}   it was made from that file, whose mark is N
 *      "restores": N                                      `undo` made it, and it equals generation N
 *
 * A field that cannot be recorded is left out, which only makes the check stricter. */
#ifndef AGENT_ROLLOUT_ORIGIN_H
#define AGENT_ROLLOUT_ORIGIN_H

#include "agent/state/generation/document.h"

/* Returns 0 if the file `name` on this node may follow `current_gen`, or else -EINVAL with *e. */
[[nodiscard]] int origin_check(const char *text, const char *name, const char *node,
                               const json_t *current_gen, struct error *e);
/* Records the file as the source. Returns false if it has no mark, or is not a regular file. */
bool origin_set_file(json_t *generation, const char *text, const char *name, const char *node);
/* Lets a generation accept the same files as the one that it restores, if they are equal. */
void origin_set_restored(json_t *generation, const json_t *restored);

#endif
