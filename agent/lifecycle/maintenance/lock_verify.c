/* The phases after something was stopped: verification, rollback and completion (rules 3 and 7). */
#include "agent/lifecycle/maintenance/lock_priv.h"

/* Returns true if the operator has replaced the step's files and run `maintenance end`. Those files are
 * kept. */
static bool is_fixed_manually(const struct lock_facts *f) {
        return f->step.drift && f->ended;
}

/* Returns whether this probe passed. While a step or its rollback is being verified, the step's own check
 * counts. Otherwise, and after a manual fix, the health of the whole master counts. */
static bool probe_passed(const struct lock_state *s, const struct lock_facts *f) {
        enum lock_phase p = s->journal.phase;

        return (p == LOCK_VERIFYING || p == LOCK_ROLLING_BACK) && !is_fixed_manually(f)
                       ? f->step.check == LOCK_CHECK_PASSED
                       : f->healthy;
}

void lock_track_settle(struct lock_state *s, const struct lock_facts *f) {
        if (!probe_passed(s, f))
                s->steady_us = 0;
        else if (s->steady_us == 0 || f->probed_us > s->proof_us + LOCK_GAP_US)
                s->steady_us = f->now_us;
        s->proof_us = f->probed_us;
}

uint64_t lock_settle_us(enum lock_settle settle, uint64_t settle_us) {
        uint64_t full_us = settle_us ? settle_us : LOCK_SETTLE_US;

        if (settle == LOCK_SETTLE_FULL && LOCK_RULE(CANARY))
                return full_us;
        if (settle == LOCK_SETTLE_HALF && LOCK_RULE(QUORUM))
                return full_us / 2;
        return full_us / 2 < LOCK_BRIEF_US ? full_us / 2 : LOCK_BRIEF_US;
}

static uint64_t settled_at_us(const struct lock_state *s, const struct lock_facts *f) {
        return s->steady_us + lock_settle_us(f->step.settle, f->step.settle_us);
}

bool lock_is_settled(const struct lock_state *s, const struct lock_facts *f) {
        return s->steady_us != 0 && (f->probed_us >= settled_at_us(s, f) || !LOCK_RULE(STEADY));
}

/* Waits for the next probe of a verification. The last probe is due as soon as the time is over. */
static void keep_verifying(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        lock_wait(f, a, LOCK_WHY_VERIFYING, "");
        if (s->steady_us != 0 && !lock_is_settled(s, f) && settled_at_us(s, f) < a->until_us)
                a->until_us = settled_at_us(s, f);
}

bool lock_within_timeout(const struct lock_state *s, const struct lock_facts *f) {
        return f->now_us < s->phase_us + LOCK_TIMEOUT_US;
}

/* Rule 13. The operator's work says nothing about the step, so the timeout starts again. */
static void wait_for_unit(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        s->phase_us = f->now_us;
        lock_wait(f, a, LOCK_WHY_STOPPED, f->step.stopped);
}

void lock_verifying(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_due *due = &s->journal.due;
        bool rebooted =
                !due->reboots || f->ended || !lock_same(f->boot, s->journal.boot) || !LOCK_RULE(REBOOT);
        bool over = !lock_within_timeout(s, f), failed = f->step.check == LOCK_CHECK_FAILED;
        enum lock_outcome outcome = failed || !LOCK_RULE(UNKNOWN) ? LOCK_FAILED_HERE : LOCK_UNKNOWN;

        assert(s->journal.phase == LOCK_VERIFYING);
        if (lock_hold(s, f, a, false) || !lock_ensure_standby(s, f, a))
                return;
        if (!rebooted)
                lock_wait(f, a, LOCK_WHY_REBOOT, "");
        else if (lock_is_settled(s, f))
                lock_write_journal(s, f, a, LOCK_ENDING, LOCK_VERIFIED);
        else if (over && lock_cleared(s, f))
                lock_write_journal(s, f, a, LOCK_ENDING, LOCK_OPEN);
        else if (f->step.drift && LOCK_RULE(FOREIGN)) /* rule 9 */
                lock_wait(f, a, LOCK_WHY_DRIFT, "");
        else if (f->step.stopped)
                wait_for_unit(s, f, a);
        else if (!failed && !over)
                keep_verifying(s, f, a);
        else if (due->can_roll_back)
                lock_write_journal(s, f, a, LOCK_ROLLING_BACK, outcome);
        else if (failed)
                lock_write_journal(s, f, a, LOCK_HALTED, outcome);
        else
                lock_wait(f, a, LOCK_WHY_UNVERIFIED, "");
}

/* Returns true if the component that a rollback would stop is already down. */
static bool is_down(const struct lock_state *s, const struct lock_facts *f) {
        enum lock_stops stops = lock_due_stops(&s->journal.due);

        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].self)
                        return stops < LOCK_STOPS_ETCD ? !f->masters[i].answers : !f->masters[i].in_sync;
        return lock_is_cut_off(f);
}

/* Restores the old files. A rollback stops the component again, so it needs the same lock and budget as
 * the step, unless the component is already down. */
static void roll_back(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        enum lock_stops stops = lock_due_stops(&s->journal.due);
        enum lock_why why;
        const char *whom = "";

        if (f->step.drift && LOCK_RULE(FOREIGN)) {
                lock_wait(f, a, LOCK_WHY_DRIFT, "");
                return;
        }
        if (stops == LOCK_STOPS_NOTHING || (is_down(s, f) && LOCK_RULE(DOWN))) {
                lock_act(f, a, LOCK_ROLL_BACK);
                return;
        }
        why = lock_why_unavailable(s, f, &whom);
        if (why == LOCK_WHY_NOTHING)
                why = lock_budget(f, &s->journal.due, &whom);
        if (why != LOCK_WHY_NOTHING)
                lock_wait(f, a, why, whom);
        else if (lock_confirmed(s, f, a))
                lock_act(f, a, LOCK_ROLL_BACK);
}

static bool is_rolled_back(const struct lock_state *s, const struct lock_facts *f) {
        if (f->step.effect == LOCK_DONE)
                return !LOCK_RULE(BACK_PROVEN) || lock_is_settled(s, f);
        return is_fixed_manually(f) && lock_is_settled(s, f);
}

void lock_rolling_back(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        enum lock_outcome outcome = s->journal.outcome;
        bool ineffective = s->tried_us >= s->phase_us && !lock_within_timeout(s, f);

        assert(s->journal.phase == LOCK_ROLLING_BACK);
        if (lock_publish_failure(s, f, a) || lock_hold(s, f, a, false) || !lock_ensure_standby(s, f, a))
                return;
        if (is_rolled_back(s, f))
                lock_write_journal(s, f, a, LOCK_ENDING, outcome);
        else if (f->step.stopped)
                wait_for_unit(s, f, a);
        else if (f->step.effect == LOCK_NOT_DONE && !ineffective)
                roll_back(s, f, a);
        else if (f->step.effect == LOCK_FAILED || f->step.check == LOCK_CHECK_FAILED ||
                 !lock_within_timeout(s, f))
                lock_write_journal(s, f, a, LOCK_RULE(HELD) ? LOCK_HALTED : LOCK_ENDING, outcome);
        else
                keep_verifying(s, f, a);
}

void lock_halted(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        bool old_files = s->journal.due.can_roll_back && !f->step.stopped && f->step.effect != LOCK_DONE &&
                         f->step.effect != LOCK_RUNNING;

        assert(s->journal.phase == LOCK_HALTED);
        if (lock_publish_failure(s, f, a) || lock_hold(s, f, a, true) || !lock_ensure_standby(s, f, a))
                return;
        if (lock_cleared(s, f) || (f->ended && lock_is_settled(s, f)))
                lock_write_journal(s, f, a, LOCK_ENDING, s->journal.outcome);
        else if (old_files && !f->step.drift && is_down(s, f) && f->now_us >= s->tried_us + LOCK_SILENT_US)
                lock_act(f, a, LOCK_ROLL_BACK);
        else
                lock_wait(f, a, f->ended ? LOCK_WHY_UNVERIFIED : LOCK_WHY_HALTED, f->node);
}

void lock_ending(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;
        bool needs = lock_due_stops(&j->due) != LOCK_STOPS_NOTHING;
        const char *whom = "";

        assert(j->phase == LOCK_ENDING);
        /* Leave standby first, so that the VIP can return before another master enters standby. */
        if (f->standby && (j->standby || !LOCK_RULE(OWN_STANDBY)))
                *a = (struct lock_action){ .what = LOCK_STANDBY_OFF };
        else if (f->read != LOCK_RECORD_READ && (needs || j->outcome == LOCK_FAILED_HERE)) {
                enum lock_why why = lock_unread(f, &whom);

                lock_wait(f, a, why, whom);
        } else if (!lock_release(s, f, a)) {
                bool later = j->outcome == LOCK_UNKNOWN || j->outcome == LOCK_FAILED_HERE;

                lock_write_journal(s, f, a, later ? LOCK_LATER : LOCK_IDLE, j->outcome);
                a->journal.standby = false;
                a->journal.tries += j->outcome == LOCK_UNKNOWN;
        }
}
