/* The data that a recovery starts from: a triarch snapshot, a backup made with etcd's own tools, or a
 * member's data directory. The database is copied into an unnamed scratch file in $TMPDIR or /var/tmp and
 * read there. Nothing else is written. */
#ifndef AGENT_RECOVER_SOURCE_H
#define AGENT_RECOVER_SOURCE_H

#include "agent/lifecycle/recover/database.h"
#include "agent/lifecycle/snapshot/check.h"

struct source_file {
        struct source_file *next;
        char *text; /* followed by a NUL that `size` does not count */
        size_t size;
        unsigned mode;
        char path[]; /* absolute */
};
enum source_kind {
        SOURCE_MEMBER,   /* a data directory */
        SOURCE_SNAPSHOT, /* made by triarch: has `files`, and a complete `verdict` */
        SOURCE_BACKUP,   /* from `etcdctl snapshot save`, or member/snap/db; sets only verdict.sha256 */
};
struct source {
        enum source_kind kind;
        char name[PATH_MAX]; /* for messages */
        int64_t time_s;      /* when it was taken, or last written */
        int fd;              /* the scratch file */
        uint64_t member;     /* ID of the etcd member that wrote the database; 0: unknown */
        struct database db;
        struct snapshot_verdict verdict;
        struct source_file *files;
};
void source_free(struct source *s);
DEFINE_CLEANUP(struct source *, source_free)

/* The following functions return 0, or a negative errno with *e. Only -EBADMSG (damaged) and -ENOENT
 * (absent) mean that the data is unusable. Every failure of the scratch directory is -ENOSPC, whatever its
 * cause. */

/* Reads a snapshot or a backup, which may be compressed. `key` decrypts an encrypted snapshot; it may be
 * NULL. */
[[nodiscard]] int source_from_file(const char *path, const uint8_t *key, struct source **ret,
                                   struct error *e);
/* Reads a member's database. A member that is serving can send it even without a quorum. A member that
 * started without a quorum does not serve and writes nothing. In that case, or if `client` is NULL, the
 * file in its data directory is read instead. */
[[nodiscard]] int source_from_member(const struct etcd_client *client, const char *data_dir,
                                     struct source **ret, struct error *e);
/* Returns the snapshot's file with this path, or NULL. */
const struct source_file *source_file(const struct source *s, const char *path);
/* Tells whether a CORRUPT alarm names the member that wrote this database. */
bool source_is_corrupt(const struct source *s);
/* Describes an errno that a walk over s->db returned. */
[[nodiscard]] int source_read_failed(const struct source *s, int r, struct error *e);
/* Writes the new database into a scratch file, reads it again, and compares each key. */
[[nodiscard]] int source_try(const struct source *s, struct error *e);

#endif
