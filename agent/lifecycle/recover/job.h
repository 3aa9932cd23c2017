/* Disaster recovery: turns a cluster that has permanently lost its quorum into a cluster of this machine
 * alone (docs/operations/backup-restore.md).
 *
 * recover_plan() changes nothing, and makes every check that can reject the recovery. recover_run() writes
 * the new data next to the old data, and then marks the lost machines as removed (members/lost.h). If it
 * is killed before that point, the next run makes a new plan. If it is killed later, the next run
 * continues from the journal (resume.h). With --root, only files are changed and no service is contacted.
 *
 * A master that has lost files gets those back first. If its etcd data is intact and no master is named as
 * lost, that is the whole recovery: the data and the members stay. */
#ifndef AGENT_RECOVER_JOB_H
#define AGENT_RECOVER_JOB_H

#include "agent/base/config/settings.h"
#include "agent/lifecycle/recover/journal.h"
#include "agent/lifecycle/recover/resume.h"
#include "agent/lifecycle/recover/source.h"
#include "agent/state/keys/ring.h"

#define RECOVER_DROP_OPTION "--drop-unreadable"

struct recover {
        /* The request; all pointers are borrowed. */
        const char *root;
        const char *from;         /* a snapshot or backup; NULL: the newest of this member and `disks` */
        const uint8_t *key;       /* private key of an encrypted snapshot */
        const char *lost, *disks; /* comma-separated lists, or NULL */
        bool go_back;             /* restore even if this single-member cluster has a quorum */
        bool drop_unreadable;     /* omit the objects whose encryption key is lost */
        /* Maps restored objects that predate a move of the cluster. May be NULL. */
        void (*map_addresses)(void);
        /* Returns a malloc'ed text with the addresses after the last move, or NULL. May be NULL. */
        char *(*map_text)(const char *text);

        /* The results of planning; zero-initialize them. */
        struct config *config;
        bool bare; /* the machine has lost its files, so they come from the snapshot */
        struct etcd_files files;
        struct etcd_client client;
        char data_dir[PATH_MAX], wal_dir[PATH_MAX]; /* include the root; wal_dir "": in data_dir */
        struct etcd_member self;                    /* name and URL from the manifest */
        struct source *source;                      /* NULL when resuming an earlier run */
        uint64_t own_revision;                      /* of the local member; 0 if unreadable */
        struct etcd_members own_members;
        struct snapshot_remarks warnings; /* about unused data and unsuitable programs */
        struct recover_journal journal;
        struct key_state keys; /* the state of encryption after the recovery; not set when resuming */
        struct keyring ring;   /* its keys */
        bool keys_change;      /* this master's files have another state */
        char *dropped;         /* the etcd keys that drop_unreadable omits, one on each line; may be NULL */
        size_t n_dropped;
        bool has_quorum; /* the local etcd works */
        enum resume_verdict resume;
        bool was_set_up; /* an earlier run has completed a bare machine */

        /* The files that this master has lost. */
        bool restores_files;
        bool files_only;      /* the data stays; `source` is then that data, or NULL */
        struct source *donor; /* the snapshot that supplies files, unless it is `source`; may be NULL */
        struct source_file *missing; /* without the certificates that are issued again */
        bool render;                 /* the donor's manifests are outdated */
        bool donor_has_patches;
        char render_version[64]; /* of the data, if it is newer than the configuration's */
        bool awaits_others;      /* a result: other masters run, but too few of their etcd members do */
};
void recover_done(struct recover *x);

/* The following functions return 0, or a negative errno with *e. */
/* Selects the source and makes a test restore. A snapshot is checked on its own, so this works on any
 * machine. */
[[nodiscard]] int recover_check(struct recover *x, struct error *e);
/* Plans the recovery. The caller holds phase_lock() from this call until recover_run() returns. */
[[nodiscard]] int recover_plan(struct recover *x, struct error *e);
[[nodiscard]] int recover_run(struct recover *x, struct error *e);

/* Tells whether an interrupted recovery waits to be resumed. */
bool recover_is_unfinished(const char *root, const struct config *c);
/* Tells whether the operator has put this master in standby, so that no node holds the VIP. */
bool recover_in_standby(const struct recover *x);
/* Warns about each component that stays down after the recovery, because it has no manifest. */
void recover_warn_missing_pods(const struct recover *x);

#endif
