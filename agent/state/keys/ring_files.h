/* All encryption keys in a machine's key ring (ring.h), including those that no API server accepts any more.
 * Older backups need those, so a master that joins gets them too. They travel as [HEX, ...]. */
#ifndef AGENT_KEYS_RING_FILES_H
#define AGENT_KEYS_RING_FILES_H

#include "agent/state/keys/ring.h"

enum { RING_FILES_MAX = 128 }; /* ten years of monthly rotations, and 9 KiB of a join's payload */

struct ring_files {                           /* zeros are the empty list */
        struct keyring_key v[RING_FILES_MAX]; /* the newest file first */
        size_t n;
};
void ring_files_done(struct ring_files *f); /* wipes the keys */

/* Reads the newest RING_FILES_MAX keys. Skips a file that is damaged or cannot be read. */
void ring_files_load(const char *root, const char *cert_dir, struct ring_files *ret);
/* Writes the keys that this machine lacks, the oldest first. */
[[nodiscard]] int ring_files_store(const char *root, const char *cert_dir, const struct ring_files *f,
                                   struct error *e);

/* Returns NULL if memory runs out. */
json_t *ring_files_to_json(const struct ring_files *f);
/* Returns 0 or -EBADMSG. NULL is the empty list. */
int ring_files_from_json(const json_t *list, struct ring_files *ret);

#endif
