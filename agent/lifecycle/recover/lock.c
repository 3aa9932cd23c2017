/* This master's maintenance state after a recovery. The new etcd has no record of the maintenance lock. */
#include "agent/lifecycle/maintenance/lock_journal.h"
#include "agent/lifecycle/maintenance/standby.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/lifecycle/rollout/apply/step.h"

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

int recover_lock_reset(const struct recover *x, struct error *e) {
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
        if (j.standby && !*x->root && (r = standby_leave(x->config, e)) < 0)
                return r;
        abandon_step(&j);
        if ((r = lock_journal_render(&j, after, sizeof after)) < 0 ||
            (r = file_write_text(path, 0600, after)) < 0)
                return error_errno(e, r, path, "failed to write");
        return 0;
}

bool recover_in_standby(const struct recover *x) {
        CLEANUP(standby_done) struct standby_state s = { 0 };

        if (*x->root || x->config->witness || !x->config->vips.n)
                return false;
        standby_read(x->config, &s);
        return s.report && s.standby;
}
