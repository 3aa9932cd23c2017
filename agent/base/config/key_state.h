/* The state of the encryption of Secrets: which provider encrypts new writes, and which ones an API server
 * accepts. A provider is a key of the key ring (agent/state/keys/ring.h) or KEY_IDENTITY, which means plain
 * text. The configuration holds only their IDs:
 *
 *      keys:
 *        encryption: {active: ID, next: ID, previous: [ID, ...]}
 *
 * Other kinds of keys can be added beside `encryption`. A cluster without encryption has no field `keys`.
 * Pure. */
#ifndef AGENT_CONFIG_KEY_STATE_H
#define AGENT_CONFIG_KEY_STATE_H

#include "agent/base/config/settings.h"
#include "pki/kind.h"

#define KEY_IDENTITY "identity"
#define KEY_RING_DIR PKI_RING_DIR
#define KEY_FLAG     "encryption-provider-config"
#define KEY_FLAG_CONFLICT                                                                                    \
        "apiServer.extraArgs: " KEY_FLAG " cannot be set while triarch encrypts the Secrets. Remove the "    \
        "argument, or run `triarch secrets-encrypt disable` first"

enum { KEY_ID_BYTES = 8, KEY_STATE_MAX = 8 };

struct key_id { /* "k" and KEY_ID_BYTES in hex, or KEY_IDENTITY */
        char v[2 * KEY_ID_BYTES + 2];
};
struct key_state {
        struct key_id v[KEY_STATE_MAX]; /* the accepted providers; the first is active */
        size_t n;                       /* at least 1 */
        bool has_next;                  /* the last provider is to become active */
};
#define KEY_STATE_OFF ((struct key_state){ .v = { { KEY_IDENTITY } }, .n = 1 })

/* Parses an ID of `size` bytes. Returns false if it is not valid. */
bool key_id_parse(const char *text, size_t size, struct key_id *ret);
static inline bool key_id_same(struct key_id a, struct key_id b) {
        return !strcmp(a.v, b.v);
}
static inline bool key_id_is_identity(struct key_id id) {
        return !strcmp(id.v, KEY_IDENTITY);
}

struct key_state key_state_of(const struct config *c);
/* Writes the state into the configuration. Returns 0 or -ENOMEM. */
int key_state_put(const struct key_state *s, struct config *c);

bool key_state_is_off(const struct key_state *s);
bool key_state_accepts(const struct key_state *s, struct key_id id);
/* Returns true if both have the same active provider and accept the same ones. */
bool key_state_same(const struct key_state *a, const struct key_state *b);
/* Adds a previous provider, unless it is accepted already. Returns false if the state is full. */
bool key_state_accept(struct key_state *s, struct key_id id);

/* Formats the path of the API server's EncryptionConfiguration: CERT-DIR/ring/encryption-ID-ID.yaml. Each
 * state has its own file, so a new state changes the manifest, and a rollback finds the old file. Returns
 * false if the path is too long. */
bool key_state_path(const struct key_state *s, const char *cert_dir, char out[PATH_MAX]);
/* Does the reverse. Returns false for any other path, such as that of an operator's file. */
bool key_state_from_path(const char *path, struct key_state *ret);

#endif
