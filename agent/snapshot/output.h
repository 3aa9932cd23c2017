/* Where the bytes of a snapshot go: into a new file of mode 0600 that has its name only when it is whole and
 * on the disk, or to standard output; on the way they are sealed where there is a key. From its opening to
 * its end SIGINT, SIGTERM and SIGHUP wait until the part that was written is removed. */
#ifndef AGENT_SNAPSHOT_OUTPUT_H
#define AGENT_SNAPSHOT_OUTPUT_H

#include "agent/base/error.h"
#include "agent/util/file.h"
#include "pki/seal.h"
#include <signal.h>

struct snapshot_to {
        const char *path;       /* "-": standard output */
        const uint8_t *seal_to; /* a public key (pki/seal.h), or NULL */
        bool replace;           /* an existing regular file is replaced */
        unsigned free_percent;  /* so much of the file system stays free */
};

struct snapshot_out { /* starts as zeroes; the fields are its own */
        const struct snapshot_to *to;
        struct file_part part;
        struct pki_sealer *sealer;
        sigset_t before;
        bool open, crowded;
        uint64_t written, looked_at;
        int failed; /* the first errno */
};

int snapshot_out_open(struct snapshot_out *o, const struct snapshot_to *to, struct error *e);
/* 0 or negative errno, which snapshot_out_error() tells. */
int snapshot_out_write(struct snapshot_out *o, const void *data, size_t size);
int snapshot_out_error(const struct snapshot_out *o, struct error *e);
int snapshot_out_end(struct snapshot_out *o, struct error *e);
/* What has not been ended is removed. */
void snapshot_out_done(struct snapshot_out *o);

/* How many bytes may be written below `dir` until only that share of its file system is free: negative when
 * less is free already. 0 or negative errno. */
int snapshot_room(const char *dir, unsigned free_percent, int64_t *ret);

#endif
