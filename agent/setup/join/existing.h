/* The record of what existed on a machine before its join, in the locations that reset clears. */
#ifndef AGENT_JOIN_EXISTING_H
#define AGENT_JOIN_EXISTING_H

#include "agent/setup/join/context.h"

/* Saves JOIN_FOUND. Call it before the first change. */
[[nodiscard]] int join_found_save(const struct join *join, struct error *e);
/* Loads it. If the journal has no such file, *ret lists what must always be kept. */
[[nodiscard]] int join_found_load(const char *root, char **ret, struct error *e);

#endif
