/* A cluster that has lost its quorum for good becomes a cluster of this machine alone (docs/recovery.md).
 *
 * recover_plan() changes nothing, and has every refusal. recover_run() makes the new data beside the old, and
 * then gives the lost machines up (members/gone.h). Killed before that, the next run plans anew. Killed
 * later, it goes on by the journal. Under a root only files are changed, and nobody is asked. */
#ifndef AGENT_RECOVER_JOB_H
#define AGENT_RECOVER_JOB_H

#include "agent/config/settings.h"
#include "agent/recover/journal.h"
#include "agent/recover/source.h"

struct recover {
        /* The order; borrowed. */
        const char *root;
        const char *from;         /* a snapshot or backup; NULL: the newest of this member and `disks` */
        const uint8_t *key;       /* of a sealed one */
        const char *lost, *disks; /* with commas between them, or NULL */
        bool go_back;             /* also where this machine alone is etcd's quorum */

        /* What was found; starts as zeroes. */
        struct config *config;
        bool bare; /* the machine has lost its files: those of the snapshot fill in */
        struct etcd_files files;
        struct etcd_client client;
        char data_dir[PATH_MAX], wal_dir[PATH_MAX]; /* real paths; wal_dir "": within data_dir */
        struct etcd_member self;                    /* name and URL, as the manifest has them */
        struct source *source;                      /* NULL: a run goes on */
        uint64_t own_revision;                      /* of this machine's member; 0: it cannot be read */
        struct etcd_members own_members;
        struct snapshot_remarks warnings; /* about data that was not used, and why */
        struct recover_journal journal;
};
void recover_done(struct recover *x);

/* All: 0, or negative errno with *e. */
/* Finds the source, and tries it. A snapshot is judged by itself, on any machine. */
int recover_check(struct recover *x, struct error *e);
/* The caller has phase_lock() from here to the end of the run. */
int recover_plan(struct recover *x, struct error *e);
int recover_run(struct recover *x, struct error *e);

/* Tells whether the operator has put this master in standby, so that no node holds the VIP. */
bool recover_in_standby(const struct recover *x);

#endif
