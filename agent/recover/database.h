/* What a database of etcd 3.4 to 3.7 holds, and the data directory of a new cluster of one that is made of
 * it.
 *
 * Not by etcd's own tool: the images of etcd 3.6.0 to 3.6.4 have none, older ones cannot raise the revision,
 * and none can leave keys out. What is written has the form of 3.5, which 3.4 reads and later ones upgrade.
 */
#ifndef AGENT_RECOVER_DATABASE_H
#define AGENT_RECOVER_DATABASE_H

#include "agent/clients/etcd.h"
#include "agent/recover/bolt.h"

enum { DATABASE_NEWEST_MINOR = 7 };

struct database_key {
        struct span name, value;
        struct span revision, record; /* as they lie in the bucket "key" */
};
struct database { /* borrows the file */
        struct bolt bolt;
        uint64_t n_records; /* in the bucket "key", with history and deletions */
        uint8_t *live;      /* a bit for each record: database_each() visits it */
        size_t n_keys;      /* bits that are set */
        uint64_t revision;
        uint64_t term, index; /* of the last entry of the log that is in it; etcd 3.4 notes no term: 0 */
        struct etcd_members members;
        /* The members that a CORRUPT alarm names. An id of 0 means that etcd could not tell which one. */
        uint64_t corrupt[ETCD_MAX_MEMBERS];
        size_t n_corrupt;
};
/* Reads and validates the whole file, with at most 96 MiB and two bits for each record. Only -EBADMSG
 * (damaged) and -EPROTO (written by a newer etcd) describe the data; any other errno is a failure of the
 * machine. database_done() is due in any case. */
int database_read(int fd, struct database *ret);
void database_done(struct database *d);

/* Visits the newest revision of each key that is not deleted and not below /triarch/, in the order of the
 * revisions. The key is valid only during the call. A result other than 0 stops the walk and is returned. */
typedef int (*database_key_fn)(void *userdata, const struct database_key *key);
int database_each(const struct database *d, database_key_fn fn, void *userdata);

struct database_fresh {
        uint64_t cluster, member; /* new ids, below INT64_MAX: no old member talks to this one */
        const char *name, *peer_url;
        uint64_t revision;       /* above the database's. All before it counts as compacted */
        const char *key, *value; /* the one change of that revision */
};
/* The database alone, into an empty file. Keys keep their revisions and leases; users and roles stay;
 * history, members and alarms do not. 0 or negative errno. */
int database_write(const struct database *d, const struct database_fresh *f, int fd);

/* ---- member_dir.c ---- */

#define MEMBER_DIR_WAL "0000000000000000-0000000000000000.wal"

/* What etcd has as DATA-DIR/member: the database, and a log that fits it. On the disk when it returns, and
 * owned as the directory above. 0 or negative errno. */
int member_dir_write(const char *dir, const struct database *d, const struct database_fresh *f);
/* Just what that has made, also in part. */
void member_dir_remove(const char *dir);
/* Returns the member id in the metadata record at the start of a WAL file, or 0. */
uint64_t member_dir_wal_owner(struct span head);
/* The member as etcd writes it down; malloc'ed, NULL without memory. */
char *member_dir_json(const struct database_fresh *f);

#endif
