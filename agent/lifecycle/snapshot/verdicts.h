/* The verdicts on this master's snapshots, as given when they were saved, in
 * UPKEEP_DIR/snapshot-verdicts.json. A file's name shows only a failure. This record adds the reason, and
 * tells a good snapshot from one that an earlier release saved or that has changed since. Nothing here opens
 * an archive. */
#ifndef AGENT_SNAPSHOT_VERDICTS_H
#define AGENT_SNAPSHOT_VERDICTS_H

#include "agent/lifecycle/snapshot/check.h"
#include "agent/lifecycle/snapshot/store.h"

struct snapshot_recorded {
        bool known; /* false: only `snapshot check` can tell */
        enum snapshot_grade grade;
        char reason[512]; /* "" for a good one */
};

/* Records the verdict on a new file in the snapshot directory, and forgets the deleted files. The caller
 * holds the directory's lock. Failures are ignored: the snapshot then counts as not checked. */
void snapshot_verdicts_add(const char *root, const char *path, const struct snapshot_verdict *v);
/* Returns the record for the two functions below. NULL is an empty record. */
json_t *snapshot_verdicts_load(const char *root);
struct snapshot_recorded snapshot_verdicts_find(const json_t *verdicts, const struct snapshot_entry *one);
/* Returns the verdict on the snapshot that was saved last. */
struct snapshot_recorded snapshot_verdicts_last(const json_t *verdicts);

#endif
