/* The output stream of a snapshot: standard output (see secret_output.h), or a new file with mode 0600 that
 * gets its final name only when it is complete and synced. The stream is encrypted if a key is given. While
 * it is open, SIGINT, SIGTERM and SIGHUP are blocked, so that a partial file is removed before the process
 * exits. */
#ifndef AGENT_SNAPSHOT_OUT_H
#define AGENT_SNAPSHOT_OUT_H

#include "agent/base/common/error.h"
#include "agent/base/util/file.h"
#include "pki/seal.h"
#include <signal.h>

struct snapshot_to {
        const char *path;       /* "-" for standard output */
        const uint8_t *seal_to; /* public key to encrypt to (pki/seal.h), or NULL */
        bool replace;           /* replace an existing regular file */
        uint64_t reserve;       /* bytes that must stay free on the file system */
        uint64_t *ret_size;     /* if set, nothing is written, and the bytes are added up here */
};

struct snapshot_out { /* zero-initialize; the fields are private */
        const struct snapshot_to *to;
        struct file_part part;
        struct pki_sealer *sealer;
        sigset_t before;
        bool open, crowded;
        uint64_t written, looked_at;
        int failed; /* the first errno */
};

[[nodiscard]] int snapshot_out_open(struct snapshot_out *o, const struct snapshot_to *to, struct error *e);
/* Writes data. Returns 0, or a negative errno that snapshot_out_error() describes. */
int snapshot_out_write(struct snapshot_out *o, const void *data, size_t size);
int snapshot_out_error(const struct snapshot_out *o, struct error *e);
/* Changes the name that the file will get in its directory. `name` is borrowed. */
void snapshot_out_rename(struct snapshot_out *o, const char *name);
[[nodiscard]] int snapshot_out_end(struct snapshot_out *o, struct error *e);
/* Releases the stream. Removes the file unless snapshot_out_end() has completed it. */
void snapshot_out_done(struct snapshot_out *o);

/* Computes how many bytes can be written under `dir` before only `reserve` bytes are free.
 * *ret is negative if less than that is already free. Returns 0 or a negative errno. */
int snapshot_out_room(const char *dir, uint64_t reserve, int64_t *ret);

#endif
