/* The judge of a snapshot: would it bring the cluster back on an empty machine? Both the writer and the
 * reader feed it one archive member at a time. It keeps the files in memory, but not the database (pages.h).
 */
#ifndef AGENT_SNAPSHOT_CHECK_H
#define AGENT_SNAPSHOT_CHECK_H

#include "agent/lifecycle/snapshot/decrypt.h"
#include "agent/lifecycle/snapshot/grade.h"
#include "agent/lifecycle/snapshot/read.h"
#include "agent/lifecycle/snapshot/start.h"

struct snapshot_verdict {
        enum snapshot_grade grade; /* unusable if anything is missing, else doubtful if there are doubts */
        struct snapshot_metadata about;
        uint64_t database; /* size in bytes, including its hash */
        char sha256[65];   /* of the database, as sent by etcd */
        bool database_complete;
        struct snapshot_master master;
        size_t files;
        struct snapshot_remarks missing; /* problems that prevent a restore */
        struct snapshot_remarks doubts;  /* why the data may be older than the snapshot, or damaged */
        struct snapshot_remarks notes;   /* things that must come from elsewhere */
        struct decrypt_report keys;      /* the snapshot's keys, tried on its data; the remarks repeat it */
};
/* Returns the first reason for a verdict other than good, or "". Borrowed. */
const char *snapshot_verdict_reason(const struct snapshot_verdict *v);

struct snapshot_check;
int snapshot_check_new(struct snapshot_check **ret);
void snapshot_check_free(struct snapshot_check *c);
DEFINE_CLEANUP(struct snapshot_check *, snapshot_check_free)
/* Spares the check a hash of the database, for a caller that verifies it before asking for the verdict. */
void snapshot_check_trust_hash(struct snapshot_check *c);
/* Feed one archive member to the check. They correspond to the callbacks of struct snapshot_visit. */
int snapshot_check_begin(struct snapshot_check *c, const char *name);
int snapshot_check_data(struct snapshot_check *c, const void *data, size_t size);
int snapshot_check_end(struct snapshot_check *c);
void snapshot_check_verdict(const struct snapshot_check *c, struct snapshot_verdict *ret);

/* Reads and checks a whole file. Returns the same values as snapshot_read(), and fills in the verdict. */
[[nodiscard]] int snapshot_check_file(const char *path, const uint8_t *key, struct snapshot_verdict *ret,
                                      struct error *e);
[[nodiscard]] int snapshot_check_memory(const void *data, size_t size, const char *name,
                                        struct snapshot_verdict *ret, struct error *e);

#endif
