/* The Secrets as etcd stores them: which provider each value is under, and their rewrite with the active
 * provider. Memory does not depend on the number of Secrets. Blocking. */
#ifndef AGENT_KEYS_SECRETS_H
#define AGENT_KEYS_SECRETS_H

#include "agent/base/clients/etcd_scan.h"
#include "agent/base/clients/kube.h"
#include "agent/base/config/key_state.h"

enum { SECRETS_PROVIDER = 128, SECRETS_PREFIX = 512, SECRETS_NAME = 320 };

/* Names the provider of a stored value: KEY_IDENTITY, the ID of a key of the ring, or "aescbc:v1:key1" for a
 * provider of the operator. Pure. */
void secrets_provider(const uint8_t *value, size_t size, char out[SECRETS_PROVIDER]);
/* Formats the prefix of the Secrets' keys for a value of --etcd-prefix, which may be NULL. */
void secrets_prefix(const char *etcd_prefix, char out[SECRETS_PREFIX]);

struct secrets_store { /* all fields are borrowed */
        const struct etcd_client *etcd;
        const char *prefix;
};
/* Calls fn for each Secret, with its "NAMESPACE/NAME". A negative result stops the scan and is returned. */
typedef int (*secrets_fn)(void *userdata, const char *name, const char *provider);
[[nodiscard]] int secrets_each(const struct secrets_store *store, secrets_fn fn, void *userdata,
                               struct error *e);
/* Confirms a scan that has found no Secret, which may have looked in the wrong place. Returns -ENODATA if the
 * API server has Secrets nevertheless. */
[[nodiscard]] int secrets_check_empty(const struct secrets_store *store, struct kube *k, struct error *e);

/* The progress of a rewrite, which scans until it finds nothing to do. Zeros are the beginning. */
struct secrets_rewrite {
        struct etcd_scan scan;
        uint64_t stale, stale_before; /* Secrets under another provider, in this scan and the one before */
        uint64_t rewritten;
        char example[SECRETS_NAME]; /* one of the stale Secrets */
        bool clean;                 /* a complete scan, up to scan.revision, found only the active provider */
};
/* Rewrites the next page of Secrets through an API server whose active provider is `active`. Call it until
 * w->clean is set. After an error, the next call tries again. */
[[nodiscard]] int secrets_rewrite_page(const struct secrets_store *store, struct kube *k,
                                       struct key_id active, struct secrets_rewrite *w, struct error *e);

#endif
