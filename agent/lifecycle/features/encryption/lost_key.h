/* The search for an encryption key that Secrets in etcd need, and that this master does not have. One such
 * Secret keeps the API server from becoming ready. */
#ifndef AGENT_ENCRYPTION_LOST_KEY_H
#define AGENT_ENCRYPTION_LOST_KEY_H

#include "agent/state/keys/secrets.h"

#define LOST_KEY_ADVICE                                                                                      \
        "If the key is lost for good, follow \"If an encryption key is lost\" in "                           \
        "docs/operations/backup-restore.md"

/* Tells whether this master has no copy of the key of a provider, as secrets_provider() names it. */
bool lost_key_is(const struct config *own, const char *provider);
/* Scans the Secrets up to the first one with such a key. Returns 1 and names the key, 0, or a negative errno.
 */
[[nodiscard]] int lost_key_find(const struct config *own, const struct etcd_client *etcd,
                                char ret[SECRETS_PROVIDER], struct error *e);
/* Says where that key belongs. Returns `out`. */
const char *lost_key_remedy(const struct config *own, const char *provider, char *out, size_t size);

#endif
