/* Where a cluster's data comes from: a snapshot's file, the member of this machine, or the disk of another.
 * The database is copied into a file without a name, below $TMPDIR or /var/tmp, and read there. Nothing else
 * is written. */
#ifndef AGENT_RECOVER_SOURCE_H
#define AGENT_RECOVER_SOURCE_H

#include "agent/recover/database.h"
#include "agent/upkeep/snapshot_check.h"

struct source_file {
        struct source_file *next;
        char *text; /* NUL-terminated beyond its size */
        size_t size;
        unsigned mode;
        char path[]; /* absolute */
};
struct source {
        char name[PATH_MAX]; /* for people */
        int64_t time_s;      /* when it was taken, or last written */
        struct span map;
        struct database db;
        bool is_snapshot; /* then there are: */
        struct snapshot_verdict verdict;
        struct source_file *files;
};
void source_free(struct source *s);
DEFINE_CLEANUP(struct source *, source_free)

/* All: 0, or negative errno with *e. key: of a sealed one, or NULL. What it lacks is in the verdict. */
int source_from_snapshot(const char *path, const uint8_t *key, struct source **ret, struct error *e);
/* A member that serves gives its database without a quorum, too. One that has started without a quorum does
 * not serve, and writes nothing: then, and where `client` is NULL, the file in its data directory is read. */
int source_from_member(const struct etcd_client *client, const char *data_dir, struct source **ret,
                       struct error *e);
/* NULL: it has none of that path. */
const struct source_file *source_file(const struct source *s, const char *path);
/* Writes the new database into a scratch file, reads it again, and compares each key. */
int source_try(const struct source *s, struct error *e);

#endif
