/* The operator's signatures of a bundle. They are a field of the manifest, so they reach every store and
 * node:
 *
 *      "signatures": {PUBLIC-KEY: SIGNATURE, ...}              both as in pki/ed25519.h
 *
 * The signed message is the line "triarch bundle 1", followed by the manifest without that field, as JSON
 * with sorted keys and no white space. It covers unknown fields, and the files through their digests. Pure.
 */
#ifndef AGENT_BUNDLE_SIGNATURE_H
#define AGENT_BUNDLE_SIGNATURE_H

#include "agent/base/config/settings.h"
#include "agent/machine/bundle/manifest.h"
#include "pki/ed25519.h"

struct bundle_signer {
        EVP_PKEY *key; /* owned */
        char public_key[PKI_ED25519_PUBLIC];
};
static inline void bundle_signer_done(struct bundle_signer *s) {
        EVP_PKEY_free(s->key);
}

/* Adds a signature and keeps those of other keys. The bundle gets a new ID. */
[[nodiscard]] int bundle_sign(struct bundle *b, const struct bundle_signer *signer, struct error *e);
size_t bundle_count_signatures(const struct bundle *b);
/* Fails with -EKEYREJECTED if any signature does not match the contents. This needs no trusted key, and so
 * cannot notice that a signature was removed or replaced. */
[[nodiscard]] int bundle_check_unaltered(const struct bundle *b, const char *file, struct error *e);
/* Returns the first of the keys that has signed the bundle, or NULL. */
const char *bundle_signed_by(const struct bundle *b, const struct str_list *keys);
/* Returns 0 if there are no keys or one has signed the bundle, or else -EKEYREJECTED with *e. `file` is NULL
 * for a bundle from a store, which has another remedy. */
[[nodiscard]] int bundle_verify(const struct bundle *b, const struct str_list *keys, const char *file,
                                struct error *e);

#endif
