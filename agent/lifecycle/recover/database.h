/* A reader for the databases of etcd 3.4 to 3.7, and a writer that turns one into the data directory of a
 * new single-member cluster.
 *
 * etcd's own tool is not used: the images of etcd 3.6.0 to 3.6.4 do not include it, older versions cannot
 * raise the revision, and no version can omit keys. The output has the format of etcd 3.5, which 3.4 can
 * read and later versions upgrade. */
#ifndef AGENT_RECOVER_DATABASE_H
#define AGENT_RECOVER_DATABASE_H

#include "agent/base/clients/etcd.h"
#include "agent/lifecycle/snapshot/bolt.h"

enum { DATABASE_NEWEST_MINOR = 7 };

struct database_key {
        struct span name, value;
        struct span revision, record; /* as stored in the bucket "key" */
};
struct database { /* borrows the file */
        struct bolt bolt;
        uint64_t n_records; /* in the bucket "key", including history and deletions */
        uint8_t *live;      /* one bit per record: set if database_each() visits it */
        size_t n_keys;      /* number of bits that are set */
        uint64_t revision;
        uint64_t term, index; /* of the last applied log entry; the term is 0 for etcd 3.4 */
        struct etcd_members members;
        /* The members that a CORRUPT alarm names. An ID of 0 means that etcd could not identify the
         * member. */
        uint64_t corrupt[ETCD_MAX_MEMBERS];
        size_t n_corrupt;
};
/* Reads and validates the whole file, using at most 96 MiB plus two bits per record. Only -EBADMSG
 * (damaged) and -EPROTO (written by a newer etcd) describe the data; any other errno is a failure of the
 * machine. Call database_done() afterwards, even after a failure. */
int database_read(int fd, struct database *ret);
void database_done(struct database *d);

/* Splits an entry of the bucket "key". Returns 0 or -EBADMSG. */
int database_key_parse(struct span revision, struct span record, struct database_key *ret);
/* Visits the newest revision of each key that is neither deleted nor omitted, in revision order.
 * The key is valid only during the call. A result other than 0 stops the walk and is returned. */
typedef int (*database_key_fn)(void *userdata, const struct database_key *key);
int database_each(const struct database *d, database_key_fn fn, void *userdata);
/* Reads the newest value of an omitted key. *ret is malloc'ed, or NULL if there is no such key. The
 * caller frees it even after a failure. Returns 0 or a negative errno. */
int database_own_text(const struct database *d, const char *name, char **ret);

struct database_fresh {
        uint64_t cluster, member; /* new IDs below INT64_MAX, so that old members cannot connect */
        const char *name, *peer_url;
        uint64_t revision;       /* higher than the database's; older revisions count as compacted */
        const char *key, *value; /* the only change made in that revision */
};
/* Writes only the database into an empty file. Keys keep their revisions and leases, and users and roles
 * are preserved. History, members and alarms are dropped. Returns 0 or a negative errno. */
int database_write(const struct database *d, const struct database_fresh *f, int fd);

/* ---- member_dir.c ---- */

#define MEMBER_DIR_WAL "0000000000000000-0000000000000000.wal"

/* Writes etcd's DATA-DIR/member directory: the database and a matching WAL. On return, the files are
 * synced and have the same owner as the parent directory. Returns 0 or a negative errno. */
int member_dir_write(const char *dir, const struct database *d, const struct database_fresh *f);
/* Removes only the files that member_dir_write() creates, even if it did not finish. */
void member_dir_remove(const char *dir);
/* Returns the member ID in the metadata record at the start of a WAL file, or 0. */
uint64_t member_dir_wal_owner(struct span head);
/* Formats the member as the JSON that etcd stores. The caller frees the result. Returns NULL if out of
 * memory. */
char *member_dir_json(const struct database_fresh *f);

#endif
