/* The state of `triarch node sync` on a worker, in SYNC_JOURNAL (0600):
 *
 *      {"format": 1, "applied": SPEC, "generation": 3, "kept": TEXT, "unverified": 1,
 *       "failure": {"spec": ID, "attempt": 7, "why": TEXT},
 *       "undo": {"spec": SPEC, "changes": 3, "config": TEXT, "flags": TEXT}}
 *
 * "undo" is written before the first file changes, and is removed when the change is verified or rolled
 * back. A run that finds it rolls the change back, and needs no API server for that. The old files are in
 * checkpoints (agent/machine/host/checkpoint.h). */
#ifndef AGENT_NODE_SYNC_JOURNAL_H
#define AGENT_NODE_SYNC_JOURNAL_H

#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/report.h"

#define SYNC_DIR     TRIARCH_STATE_DIR "/node"
#define SYNC_JOURNAL SYNC_DIR "/sync.json"
#define SYNC_SPARE   SYNC_DIR "/rolled-back.json"
/* An empty file that exists while the cluster has `nodeFailover: enabled`. A shutdown cannot rely on the API.
 */
#define SYNC_FAILOVER SYNC_DIR "/failover-enabled"

struct sync_journal {             /* all fields are owned */
        struct node_spec applied; /* its config is NULL before the first run */
        int64_t generation;
        char kept[NODE_WHY];
        unsigned unverified; /* enum node_change: begun since `applied`, and possibly still in effect */
        struct {
                char spec[NODE_SPEC_ID]; /* "": no failure */
                int64_t attempt;
                char why[NODE_WHY];
        } failure;
        struct sync_undo {
                struct node_spec spec; /* being applied; its config is NULL if nothing is */
                unsigned changes;      /* enum node_change */
                char *config, *flags;  /* the old content of the kubelet's files; NULL: not changed */
        } undo;
};
void sync_undo_done(struct sync_undo *u);
void sync_journal_done(struct sync_journal *j);

/* Both return 0, or a negative errno with *e. *ret is empty if there is no file, and needs
 * sync_journal_done() in every case. */
[[nodiscard]] int sync_journal_load(const char *root, struct sync_journal *ret, struct error *e);
[[nodiscard]] int sync_journal_store(const char *root, const struct sync_journal *j, struct error *e);
/* Writes in advance the journal that a rollback leaves if it cannot write one. */
[[nodiscard]] int sync_journal_store_spare(const char *root, const struct sync_journal *j, struct error *e);
/* Makes the spare the journal, which needs no free space. Returns false on failure. */
bool sync_journal_use_spare(const char *root);

#endif
