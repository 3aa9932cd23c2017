/* The input stream of a snapshot, which decrypts the file if it is encrypted. Private to read.c. */
#ifndef AGENT_SNAPSHOT_SOURCE_H
#define AGENT_SNAPSHOT_SOURCE_H

#include "agent/base/common/error.h"
#include "pki/seal.h"

struct snapshot_source {
        const char *name; /* for messages */
        int fd;           /* -1: read from `memory` */
        const uint8_t *memory;
        size_t size;
        uint8_t head[PKI_SEAL_HEAD]; /* bytes that were read ahead */
        size_t n_head, used;
        uint8_t to[PKI_X25519_SIZE];
        bool sealed;
        struct pki_opener *opener;
        uint8_t *block;
        int failed; /* the first errno */
};

/* Opens the file `name`, or reads from `memory` if it is not NULL. */
int snapshot_source_open(struct snapshot_source *s, const char *name, const void *memory, size_t size,
                         struct error *e);
/* Starts decrypting an encrypted snapshot. Returns -EACCES if `key` is NULL or does not match. */
int snapshot_source_unseal(struct snapshot_source *s, const uint8_t *key, struct error *e);
/* Reads the next block and returns its size, or 0 at the end. *ret is valid until the next call. */
ssize_t snapshot_source_next(struct snapshot_source *s, const void **ret);
/* Describes the errno in `failed`. */
int snapshot_source_error(const struct snapshot_source *s, struct error *e);
void snapshot_source_done(struct snapshot_source *s);

#endif
