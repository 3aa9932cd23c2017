/* Small state files in UPKEEP_DIR, which only root can read. Each file has a single writer, so no lock is
 * needed. `root` is the --root directory, or "". */
#ifndef AGENT_BASE_STATE_FILE_H
#define AGENT_BASE_STATE_FILE_H

#include <jansson.h>

#define UPKEEP_DIR "/var/lib/triarch/upkeep"

/* Returns NULL if the file is missing or is not valid JSON. */
json_t *state_file_load(const char *root, const char *name);
/* Replaces the file atomically. Returns 0 or a negative errno. */
int state_file_store(const char *root, const char *name, const json_t *o);
void state_file_remove(const char *root, const char *name);

#endif
