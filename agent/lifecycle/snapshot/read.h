/* The snapshot reader. It writes nothing, keeps little in memory, and treats the file as untrusted input. */
#ifndef AGENT_SNAPSHOT_READ_H
#define AGENT_SNAPSHOT_READ_H

#include "agent/lifecycle/snapshot/pack.h"

struct snapshot_member {
        const char *name; /* satisfies snapshot_name_valid() */
        unsigned mode;    /* permissions */
        uint64_t size;    /* as its header claims */
};
/* Callbacks for the archive members, called in file order. A callback stops the reader by returning a
 * negative errno with *e. The data is valid only once snapshot_read() has returned 0, because the
 * checksums come last. */
struct snapshot_visit {
        int (*begin)(void *userdata, const struct snapshot_member *m, struct error *e);
        int (*data)(void *userdata, const void *data, size_t size, struct error *e);
        int (*end)(void *userdata, struct error *e);
        void *userdata;
};
/* Reads a snapshot. `key` is the private key for an encrypted snapshot, or NULL. Returns 0 if the file is
 * complete, unmodified and in a known format. Otherwise returns a negative errno with *e: -EBADMSG if the
 * file is truncated, modified or not a snapshot, and -EACCES if it is encrypted and `key` does not match. */
[[nodiscard]] int snapshot_read(const char *path, const uint8_t *key, const struct snapshot_visit *visit,
                                struct error *e);
/* Reads a snapshot from memory, like snapshot_read(). `name` is the file name for messages. */
[[nodiscard]] int snapshot_read_memory(const void *data, size_t size, const char *name, const uint8_t *key,
                                       const struct snapshot_visit *visit, struct error *e);

/* Decrypts a snapshot and writes the plaintext to `out` unchanged. Returns 0, or the errors of
 * snapshot_read(). */
[[nodiscard]] int snapshot_unseal(const char *path, const uint8_t key[PKI_X25519_SIZE],
                                  struct snapshot_out *out, struct error *e);

#endif
