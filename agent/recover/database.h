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
        /* The newest of each that is not deleted, in the order of their revisions; none below /triarch/. */
        struct database_key *keys;
        size_t n_keys, room;
        uint64_t revision;
        uint64_t term, index; /* of the last entry of the log that is in it; etcd 3.4 notes no term: 0 */
        struct etcd_members members;
};
/* Pure. Reads all of it. -EBADMSG; -EPROTO: of a later etcd; -ENOMEM. database_done() is due in any case. */
int database_read(struct span file, struct database *ret);
void database_done(struct database *d);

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
/* The member as etcd writes it down; malloc'ed, NULL without memory. */
char *member_dir_json(const struct database_fresh *f);

#endif
