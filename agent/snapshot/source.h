/* The bytes of a snapshot's file, within its seal where it has one. Private to read.c. */
#ifndef AGENT_SNAPSHOT_SOURCE_H
#define AGENT_SNAPSHOT_SOURCE_H

#include "agent/base/error.h"
#include "pki/seal.h"

struct snapshot_source {
        const char *name; /* for messages */
        int fd;           /* -1: what is in memory */
        const uint8_t *memory;
        size_t size;
        uint8_t head[PKI_SEAL_HEAD]; /* read already */
        size_t n_head, used;
        uint8_t to[PKI_X25519_SIZE];
        bool sealed;
        struct pki_opener *opener;
        uint8_t *block;
        int failed; /* the first errno */
};

/* Opens `name`, or takes the memory. */
int snapshot_source_open(struct snapshot_source *s, const char *name, const void *memory, size_t size,
                         struct error *e);
/* Of a sealed one; key NULL: there is none. -EACCES. */
int snapshot_source_unseal(struct snapshot_source *s, const uint8_t *key, struct error *e);
/* The next bytes, which are the source's until the next call; 0 at the end. */
ssize_t snapshot_source_next(struct snapshot_source *s, const void **ret);
/* What `failed` means. */
int snapshot_source_error(const struct snapshot_source *s, struct error *e);
void snapshot_source_done(struct snapshot_source *s);

#endif
