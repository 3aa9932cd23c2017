/* The sequence of recovery steps. */
#include "agent/base/clients/unit_table.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/features/rotation/resume.h"
#include "agent/lifecycle/maintenance/lock_journal.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/recover/aftermath.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/repair/journal.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include "agent/lifecycle/snapshot/daily.h"
#include "agent/state/members/lost.h"
#include "agent/state/members/reconcile.h"
#include <assert.h>
#include <ftw.h>

enum { UNIT_S = 90 };

void recover_log(const char *fmt, ...) {
        va_list ap;

        fputs("[recover] ", stdout);
        va_start(ap, fmt);
        clean_vline(stdout, fmt, ap);
        va_end(ap);
        fflush(stdout);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at) {
        (void)st;
        (void)at;
        return type == FTW_DP ? (rmdir(path) < 0 ? errno : 0) : -file_remove(path);
}

/* Spares RECOVER_DIR itself and the journal. */
static int remove_unless_journal(const char *path, const struct stat *st, int type, struct FTW *at) {
        const bool is_journal = at->level == 1 && !strcmp(path + at->base, strrchr(RECOVER_JOURNAL, '/') + 1);

        if (at->level == 0 || is_journal)
                return 0;
        return remove_one(path, st, type, at);
}

typedef int remove_fn(const char *path, const struct stat *st, int type, struct FTW *at);

static int remove_each(const struct recover *x, const char *path, remove_fn *fn, struct error *e) {
        char real[PATH_MAX];
        int r;

        if (!root_has(x->root, path) || root_path(real, x->root, path) < 0)
                return 0;
        r = nftw(real, fn, 8, FTW_DEPTH | FTW_PHYS);
        if (r == 0)
                return 0;
        return error_errno(e, r < 0 ? -errno : -r, real, "failed to remove");
}

static int remove_all(const struct recover *x, const char *path, struct error *e) {
        return remove_each(x, path, remove_one, e);
}

/* ---- the maintenance state: the new etcd has no record of the maintenance lock ---- */

/* Abandons a restart or reboot that the loss interrupted, because a recovery restarts every component. A
 * rollout step is kept: its files must still be verified or rolled back. */
static void abandon_step(struct lock_journal *j) {
        if (j->due.step != LOCK_STEP_ROLLOUT)
                *j = (struct lock_journal){ .phase = LOCK_IDLE };
        j->standby = false;
        /* With the old record's number, this master would suspect an unnoticed restore, and wait ten minutes
         * for masters that no longer exist. */
        j->seen = 0;
}

static int reset_maintenance(const struct recover *x, struct error *e) {
        CLEANUP(freep) char *before = NULL;
        char path[PATH_MAX], after[LOCK_JOURNAL_MAX];
        struct lock_journal j;
        size_t size;
        int r;

        if ((r = root_path(path, x->root, LOCK_JOURNAL)) < 0 ||
            (r = file_read(path, LOCK_JOURNAL_MAX, &before, &size)) < 0)
                return r == -ENOENT ? 0 : error_errno(e, r, path, "failed to read");
        lock_journal_parse(before, size, step_types, &j);
        if (j.phase == LOCK_UNRECOGNIZED)
                return 0;
        /* No other master is left to hold the VIP. */
        if (j.standby && !is_offline_root(x->root)) {
                if ((r = standby_leave(x->config, e)) < 0)
                        return r;
        }
        abandon_step(&j);
        if ((r = lock_journal_render(&j, after, sizeof after)) < 0 ||
            (r = file_write_text(path, 0600, after)) < 0)
                return error_errno(e, r, path, "failed to write");
        return 0;
}

bool recover_in_standby(const struct recover *x) {
        CLEANUP(standby_done) struct standby_state s = { 0 };

        if (is_offline_root(x->root) || x->config->witness || !x->config->vips.n)
                return false;
        standby_read(x->config, &s);
        return s.report && s.standby;
}

/* ---- the steps ---- */

/* Marks the lost masters as removed and deletes the token files. The tokens in etcd are not copied into
 * the new data. */
static int remove_lost(struct recover *x, struct error *e) {
        int r;

        if (!is_offline_root(x->root)) {
                if ((r = unit_run_sequence(UNITS_RECOVER_STOP, UNIT_S, e)) < 0)
                        return r;
        }
        /* From here on, a repeated run resumes this recovery instead of making a new plan. */
        if ((r = lost_recover(x->root, x->config, &x->journal.masters, e)) < 0)
                return r;
        repair_journal_remove(x->root); /* an open repair refers to the old cluster */
        return remove_all(x, TRIARCH_TOKEN_DIR, e);
}

/* Stops the pods and swaps the data in a single step, because a manifest may be put back between two runs. */
static int change_data(struct recover *x, struct error *e) {
        int r;

        if ((r = recover_pods_stop(x, e)) < 0)
                return r;
        /* Only now, because it edits the parked manifest of the API server. */
        if ((r = recover_ring_apply(x, e)) < 0)
                return r;
        if ((r = recover_data_swap(x, e)) < 0)
                return r;
        /* The operator has chosen this data, so its identity is recorded again. */
        if ((r = remove_all(x, TRIARCH_CLUSTER_UID, e)) < 0)
                return r;
        return reset_maintenance(x, e);
}

static int publish(struct recover *x, struct error *e) {
        const struct waiting w = wait_begin(x->config->timeouts.control_plane_us, 500);
        struct reconcile list;
        int r = reconcile_init(&list, x->root, x->config, NULL, e);

        if (r < 0)
                return r;
        do
                r = reconcile_once(&list, e);
        while (r == -EAGAIN && wait_more(&w));
        return r < 0 ? r : unit_run_sequence(UNITS_RECOVER_START, UNIT_S, e);
}

static void on_omitted(const char *path, const char *text) {
        recover_log("%s %s", path, text);
}

/* Takes a snapshot. A failure is only a warning, because the cluster works without it. */
static int snapshot(struct recover *x, struct error *e) {
        CLEANUP(freep) struct snapshot_day *day = calloc(1, sizeof *day);

        if (!day)
                return error_memory(e);
        if (snapshot_daily_extra(x->root, x->config, on_omitted, day, e) < 0)
                recover_log("warning: %s%s%s. Take a snapshot manually with `triarch snapshot save FILE`",
                            e->file, *e->file ? ": " : "", e->message);
        else
                recover_log("saved the snapshot %s", day->file);
        return 0;
}

static const struct recover_step {
        const char *word, *text;
        int (*run)(struct recover *x, struct error *e);
        bool live; /* skipped with --root */
} steps[] = {
        { "gone", "marking the lost masters as removed and deleting all join tokens", remove_lost, false },
        { "data", "stopping the control plane and replacing the etcd data", change_data, false },
        { "machine", NULL, recover_machine_set_up, false },
        { "etcd", "starting etcd", recover_etcd_start, false },
        { "list", "writing the member list and the VIP key to etcd", publish, true },
        { "pods", "starting the control plane", recover_pods_start, false },
        { "objects", "removing the lost masters from Kubernetes", recover_objects, true },
        { "snapshot", "taking a new snapshot", snapshot, true },
};

static int make_private_dir(const struct recover *x, const char *path, struct error *e) {
        char dir[PATH_MAX];
        int r;

        if ((r = root_path(dir, x->root, path)) < 0 || (r = file_mkdir_p(dir, 0700)) < 0)
                return error_errno(e, r, dir, "failed to create the directory");
        return 0;
}

/* Starts a new recovery. Stores all that the steps need from the source, because a resumed run has none. */
static int begin(struct recover *x, struct error *e) {
        struct lost lost;
        int r;

        assert(x->source && !*x->journal.next);
        /* First, because a run that resumed from an earlier journal would mistake partly written data for its
         * own. */
        if ((r = remove_all(x, RECOVER_JOURNAL, e)) < 0)
                return r;
        if ((r = recover_data_make(x, e)) < 0)
                return r;
        if ((r = make_private_dir(x, TRIARCH_STATE_DIR, e)) < 0 ||
            (r = make_private_dir(x, RECOVER_DIR, e)) < 0)
                return r;
        if (!is_offline_root(x->root) && !x->bare && !x->restores_files) {
                if ((r = rotation_match_configuration(x->config, e)) < 0)
                        return r;
        }
        if ((r = recover_files_put(x, e)) < 0)
                return r;
        if ((r = recover_dropped_store(x, e)) < 0)
                return r;
        if ((r = recover_ring_store(x, e)) < 0)
                return r;
        if ((r = recover_generation_store(x, e)) < 0 || (r = recover_omitted_store(x, e)) < 0)
                return r;
        /* Only now, because a bare machine has just received this list from the snapshot. */
        if ((r = lost_load(x->root, &lost, e)) < 0)
                return r;
        x->journal.lost_before = (int64_t)lost.since;
        memcpy(x->journal.from, x->source->verdict.sha256, sizeof x->journal.from);
        snprintf(x->journal.disks, sizeof x->journal.disks, "%s", x->disks ?: "");
        /* etcd may need the disk space. */
        source_free(TAKE_PTR(x->source));
        source_free(TAKE_PTR(x->donor));
        return 0;
}

static int resume(const struct recover *x, size_t *ret, struct error *e) {
        assert(*x->journal.next);
        for (*ret = 0; *ret < ARRAY_SIZE(steps); ++*ret)
                if (!strcmp(steps[*ret].word, x->journal.next)) {
                        recover_log("resuming the interrupted recovery");
                        return 0;
                }
        return error_file(
                e, -EPROTO, RECOVER_JOURNAL,
                "the recovery was started by a newer release of triarch. Use that release to complete it");
}

static int run_step(struct recover *x, const struct recover_step *s, struct error *e) {
        int r;

        assert(!x->source);
        if (s->live && is_offline_root(x->root))
                return 0;
        snprintf(x->journal.next, sizeof x->journal.next, "%s", s->word);
        if ((r = recover_journal_store(x->root, &x->journal, e)) < 0)
                return r;
        if (s->text)
                recover_log("%s", s->text);
        return s->run(x, e);
}

/* The journal goes last. Without it, a later recovery would take the remaining files for its own. */
static int clean_up(const struct recover *x, struct error *e) {
        int r;

        if ((r = remove_all(x, RECOVER_BARE, e)) < 0)
                return r;
        if ((r = remove_each(x, RECOVER_DIR, remove_unless_journal, e)) < 0)
                return r;
        return remove_all(x, RECOVER_DIR, e);
}

int recover_run(struct recover *x, struct error *e) {
        size_t first = 0;
        int r;

        if (x->files_only)
                return recover_files_run(x, e);
        if ((r = x->source ? begin(x, e) : resume(x, &first, e)) < 0)
                return r;
        /* Also in a resumed run, which may come much later. */
        if ((r = recover_certs_renew(x, e)) < 0)
                return r;
        for (size_t i = first; i < ARRAY_SIZE(steps); i++)
                if ((r = run_step(x, &steps[i], e)) < 0) {
                        text_append(
                                e->message, sizeof e->message,
                                ". The recovery is not complete. Run the same command again to resume it");
                        return r;
                }
        return clean_up(x, e);
}
