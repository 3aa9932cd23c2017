/* Is everything in a snapshot that a cluster is made of again, and does it fit together? It is given the
 * members one by one, by who writes a snapshot and by who reads one, and keeps only the keys of the CAs. */
#ifndef AGENT_SNAPSHOT_CHECK_H
#define AGENT_SNAPSHOT_CHECK_H

#include "agent/snapshot/read.h"

enum { SNAPSHOT_REMARKS = 8 };
struct snapshot_remarks {
        char v[SNAPSHOT_REMARKS][512];
        size_t n;
};
struct snapshot_verdict {
        struct snapshot_about about;
        uint64_t database; /* bytes, with its hash */
        char sha256[65];   /* of the database, as etcd has sent it */
        bool database_whole;
        bool corrupt_alarm; /* etcd had one; only snapshot_save() knows */
        size_t files;
        struct snapshot_remarks missing; /* what keeps it from being of use */
        struct snapshot_remarks notes;   /* what has to come from elsewhere */
};

struct snapshot_check;
int snapshot_check_new(struct snapshot_check **ret);
void snapshot_check_free(struct snapshot_check *c);
DEFINE_CLEANUP(struct snapshot_check *, snapshot_check_free)
/* As struct snapshot_visit has them. */
int snapshot_check_begin(struct snapshot_check *c, const char *name);
int snapshot_check_data(struct snapshot_check *c, const void *data, size_t size);
int snapshot_check_end(struct snapshot_check *c);
void snapshot_check_verdict(const struct snapshot_check *c, struct snapshot_verdict *ret);

/* All of a file: as snapshot_read(), and the verdict. */
int snapshot_check_file(const char *path, const uint8_t *key, struct snapshot_verdict *ret, struct error *e);
int snapshot_check_memory(const void *data, size_t size, const char *name, struct snapshot_verdict *ret,
                          struct error *e);

#endif
