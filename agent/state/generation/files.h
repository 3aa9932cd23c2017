/* The shared files of a generation (agent/state/render/file_set.h), as they travel through etcd:
 *
 *      "files": {"directory": "/etc/triarch/generations/files-HASH", "encrypted": BASE64}
 *
 * Every file is encrypted, so that no secret depends on being marked as one: AES-256-GCM, with the directory
 * as associated data and a key derived from sa.key. Every master has sa.key, even with an external CA, and
 * etcd never does.
 *
 * The format of the record does not change. The generation's configuration names the files in the field
 * `files`. */
#ifndef AGENT_GENERATION_FILES_H
#define AGENT_GENERATION_FILES_H

#include "agent/state/generation/record.h"
#include "agent/state/render/file_set.h"

/* Adds the files that the configuration of `g` names, if any. They come from `given` (may be NULL), from this
 * master's disk, or from a generation in `rec`. -E2BIG if the generation becomes too large. */
[[nodiscard]] int generation_files_attach(json_t *g, const struct file_set *given, const struct record *rec,
                                          const char *root, const struct config *own, struct error *e);
/* Gets the files of `g` from this master's disk or, if they are missing or edited there, by decrypting them.
 * *ret is empty if `g` has none, and needs file_set_done() in every case. */
[[nodiscard]] int generation_files(const json_t *g, const char *root, const struct config *own,
                                   struct file_set *ret, struct error *e);

#endif
