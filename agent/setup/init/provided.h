/* The origin of the certificates and keys on a first master. `reset` keeps those that the operator has
 * provided, because triarch cannot create them again. Paths are without the root. */
#ifndef AGENT_INIT_PROVIDED_H
#define AGENT_INIT_PROVIDED_H

#include "agent/base/common/paths.h"
#include "agent/base/config/context.h"

/* Lists the keys in the certificates directory that init has generated, one path per line. */
#define GENERATED_KEYS_FILE TRIARCH_STATE_DIR "/generated-keys"

/* Records the keys that the phase certs/`sub` is about to generate ("": none), and forgets those that an
 * earlier run did not generate after all. Does nothing on a machine that joins or is a master already. */
[[nodiscard]] int provided_note_generated(const struct phase_ctx *ctx, const char *sub, struct error *e);
/* Tests whether the cluster CA has no key here, although the API server has one. */
bool provided_ca_is_external(const char *root, const char *cert_dir);
/* Lists the operator's files, one path per line: pairs that init did not generate, intermediate CAs, and
 * external CAs with all that they have signed. Without the record, which older releases did not write, only
 * the last two are found. Returns 0 or a negative errno with *e; the caller frees *ret in both cases. */
[[nodiscard]] int provided_list(const char *root, const char *cert_dir, char **ret, struct error *e);
/* Tests whether such a list, which may be NULL, has the line. Pure. */
bool provided_has(const char *list, const char *line);

#endif
