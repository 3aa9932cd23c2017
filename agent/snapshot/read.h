/* Reading a snapshot: nothing is written, little is kept in memory, and what it says of itself is not
 * believed. */
#ifndef AGENT_SNAPSHOT_READ_H
#define AGENT_SNAPSHOT_READ_H

#include "agent/snapshot/pack.h"

struct snapshot_member {
        const char *name; /* snapshot_name_valid() */
        unsigned mode;    /* permissions */
        time_t mtime;
};
/* Called in the order of the file; a negative errno with *e ends the reading. What they were given counts
 * only when snapshot_read() has returned 0: the sums come last. */
struct snapshot_visit {
        int (*begin)(void *userdata, const struct snapshot_member *m, struct error *e);
        int (*data)(void *userdata, const void *data, size_t size, struct error *e);
        int (*end)(void *userdata, struct error *e);
        void *userdata;
};
/* key: the private half, for a sealed one; or NULL. 0: whole, unaltered, of a format that is known.
 * -EBADMSG: cut short, altered or none at all; -EACCES: sealed, and not to this key; other negative errno;
 * each with *e. */
int snapshot_read(const char *path, const uint8_t *key, const struct snapshot_visit *visit, struct error *e);
/* The same from memory; `name` stands for the file in messages. */
int snapshot_parse(const void *data, size_t size, const char *name, const uint8_t *key,
                   const struct snapshot_visit *visit, struct error *e);
/* The first document alone, which an unsealed one has at its beginning: quick, and no proof of the rest.
 * -EACCES: sealed. */
int snapshot_read_about(const char *path, struct snapshot_about *ret, struct error *e);

/* The bytes within the seal, as they are: 0 or as above. */
int snapshot_unseal(const char *path, const uint8_t key[PKI_X25519_SIZE], struct snapshot_out *out,
                    struct error *e);
/* 1: it is sealed; *ret_to is whom to. 0: it is not; negative with *e. */
int snapshot_is_sealed(const char *path, uint8_t ret_to[PKI_X25519_SIZE], struct error *e);

#endif
