/* The key ring: the keys that encrypt Secrets, and the CAs and service account keys of rotations, in the
 * directory KEY_RING_DIR of the certificates directory.
 *
 *      encryption-ID.key         one key of 32 bytes, in hex. Its ID is a hash of the key
 *      encryption-ID-ID.yaml     the EncryptionConfiguration of one state, derived from the keys
 *      signer-ID.*               see pki/authority.h
 *
 * Files are only added, so a power loss leaves every earlier state usable, and a backup of any age can be
 * restored. Only `triarch reset` removes them (agent/setup/reset/files.c). Between masters, keys travel
 * as
 *
 *      {"encryption": [HEX, ...], "signers": [{"public": PEM, "key": PEM, "cross": PEM}, ...]} */
#ifndef AGENT_KEYS_RING_H
#define AGENT_KEYS_RING_H

#include "agent/base/common/jread.h"
#include "agent/base/config/key_state.h"
#include "agent/base/config/rotation_state.h"
#include "pki/authority.h"

enum { RING_KEY_SIZE = 32 };

struct keyring { /* some keys in memory; zeros are the empty ring */
        struct keyring_key {
                struct key_id id;
                uint8_t secret[RING_KEY_SIZE];
        } v[KEY_STATE_MAX];
        size_t n;
        struct pki_authority signers[2 * PKI_KINDS]; /* owned */
        size_t n_signers;
};
void keyring_done(struct keyring *r); /* wipes the keys */

/* Adds a random key to `r`, which must have room. */
[[nodiscard]] int keyring_generate(struct keyring *r, struct key_id *ret, struct error *e);
/* Adds the key in the text of a key file, which may be NULL. Returns false if it is not the key `id`. */
bool keyring_add_text(struct keyring *r, struct key_id id, const char *text);
/* Returns a key that the state needs and `r` lacks, or NULL. Borrowed from `s`. */
const struct key_id *keyring_missing(const struct keyring *r, const struct key_state *s);
/* Returns the EncryptionConfiguration, or NULL if a key is missing or memory runs out. Release it with
 * secret_free(). */
char *keyring_render(const struct keyring *r, const struct key_state *s);

/* Convert to and from JSON. Parsing adds to *ret, and returns 0 or -EBADMSG. */
json_t *keyring_to_json(const struct keyring *r);
int keyring_from_json(const json_t *o, struct keyring *ret);

/* Formats the path of a key file, without the root. Returns false if it is too long. */
bool keyring_key_path(const char *cert_dir, struct key_id id, char out[PATH_MAX]);
/* Adds those keys of the state that this machine has to *ret. A damaged file counts as missing. */
void keyring_load(const char *root, const char *cert_dir, const struct key_state *s, struct keyring *ret);
/* Writes the keys that this machine lacks. */
[[nodiscard]] int keyring_store(const char *root, const char *cert_dir, const struct keyring *r,
                                struct error *e);
/* Derives the EncryptionConfiguration of a state from the stored keys. Returns 1 if the file was written, 0
 * if it exists or encryption is off, and -ENOKEY if a key is missing. */
[[nodiscard]] int keyring_install(const char *root, const char *cert_dir, const struct key_state *s,
                                  struct error *e);

/* ---- signers. A ring needs both signers of each record in `to` that differs from the
 * record in `from`, or of every record if `from` is NULL ---- */

/* Returns the signer with this ID, or NULL. Borrowed. */
const struct pki_authority *keyring_signer(const struct keyring *r, struct pki_id id);
/* Moves a signer into the ring, unless the ring has it. Returns false if there is no room. */
bool keyring_take_signer(struct keyring *r, struct pki_authority *a);
/* Adds the needed signers that this machine has to *ret. */
void keyring_load_signers(const char *root, const char *cert_dir, const struct rotations *from,
                          const struct rotations *to, struct keyring *ret);
/* Returns a needed signer that `r` lacks, or NULL. Borrowed from `to`. */
const struct pki_id *keyring_missing_signer(const struct keyring *r, const struct rotations *from,
                                            const struct rotations *to);
/* The parts of keyring_to_json(), keyring_from_json() and keyring_store() that deal with signers. */
json_t *keyring_signers_to_json(const struct keyring *r);
int keyring_signers_from_json(const json_t *list, struct keyring *ret);
[[nodiscard]] int keyring_store_signers(const char *root, const char *cert_dir, const struct keyring *r,
                                        struct error *e);

#endif
