/* The phases before anything on this machine has been stopped. lock_verify.c handles the later ones. */
#include "agent/lifecycle/maintenance/lock.h"
#include "agent/lifecycle/maintenance/lock_priv.h"

/* Returns true if the reason can end within seconds, and no change of the lock's record signals that. This
 * includes all that depend on the health of another master, which may be booting. */
static bool may_end_unnoticed(enum lock_why why) {
        switch (why) {
        case LOCK_WHY_ETCD:
        case LOCK_WHY_DEAD:
        case LOCK_WHY_STUCK:
        case LOCK_WHY_LOST:
        case LOCK_WHY_BUSY:
        case LOCK_WHY_APISERVER:
        case LOCK_WHY_VOTERS:
        case LOCK_WHY_SLOW:
        case LOCK_WHY_AGENTS:
        case LOCK_WHY_LEAVING:
        case LOCK_WHY_SNAPSHOT:
                return true;
        default:
                return why >= LOCK_WHY_STANDBY && why < LOCK_WHY_LATER;
        }
}

void lock_wait(const struct lock_facts *f, struct lock_action *a, enum lock_why why, const char *whom) {
        *a = (struct lock_action){ .what = LOCK_WAIT, .why = why };
        a->until_us = f->now_us + (may_end_unnoticed(why) ? LOCK_SOON_US : LOCK_IDLE_US);
        lock_copy(a->whom, sizeof a->whom, whom);
}

void lock_act(const struct lock_facts *f, struct lock_action *a, enum lock_do what) {
        assert(what >= LOCK_ACT);
        *a = (struct lock_action){ .what = what, .until_us = UINT64_MAX };
        if (LOCK_RULE(FRESH))
                a->until_us = f->probed_us + LOCK_FRESH_US;
}

void lock_write_journal(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a,
                        enum lock_phase phase, enum lock_outcome outcome) {
        assert(s->journal.phase != LOCK_UNRECOGNIZED || !LOCK_RULE(STRANGE));
        *a = (struct lock_action){ .what = LOCK_WRITE_JOURNAL, .journal = s->journal };
        a->journal.phase = phase;
        a->journal.outcome = outcome;
        if (f->read == LOCK_RECORD_READ && f->record.number > a->journal.seen)
                a->journal.seen = f->record.number;
}

/* Returns what blocks this step, apart from the lock itself. It is checked both before and after the lock
 * is acquired. */
static enum lock_why blocking_reason(const struct lock_state *s, const struct lock_facts *f,
                                     const struct lock_due *due, const char **whom) {
        const char *node = lock_record_failure(&f->record, due->change);
        enum lock_why lost = lock_lost(s, f, whom), budget;

        if (f->paused && !due->by_command)
                return LOCK_WHY_PAUSED;
        if (f->stopped && !due->by_command) {
                *whom = f->stopped;
                return LOCK_WHY_STOPPED;
        }
        if (f->clock_wrong && !due->by_command)
                return LOCK_WHY_CLOCK;
        if (due->step == LOCK_STEP_DEFRAGMENT && f->no_disk && LOCK_RULE(DISK))
                return LOCK_WHY_DISK;
        if (due->step == LOCK_STEP_DEFRAGMENT && f->sending)
                return LOCK_WHY_SNAPSHOT;
        if (node && !due->again) {
                *whom = node;
                return LOCK_WHY_FAILED;
        }
        if (lost != LOCK_WHY_NOTHING)
                return lost;
        for (size_t i = 0; i < f->n_masters && LOCK_RULE(BUSY); i++)
                if (!f->masters[i].self && f->masters[i].busy) {
                        *whom = f->masters[i].name;
                        return LOCK_WHY_BUSY;
                }
        budget = lock_budget(f, due, whom);
        return budget == LOCK_WHY_NOTHING && f->applications_missing ? LOCK_WHY_APPLICATIONS : budget;
}

/* Handles a lock in this master's name that its journal does not know, caused by a delayed write or by a
 * reverted disk or etcd. *a releases it, or waits until that is safe. */
static bool handle_orphan(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        struct lock_state none = *s;

        if (f->read != LOCK_RECORD_READ || !lock_same(f->record.node, f->node) || !LOCK_RULE(ORPHAN))
                return false;
        if (f->record.held && !f->ended)
                lock_wait(f, a, LOCK_WHY_HALTED, f->node);
        else if (!lock_is_settled(s, f))
                lock_wait(f, a,
                          f->healthy || lock_within_timeout(s, f) ? LOCK_WHY_VERIFYING : LOCK_WHY_UNVERIFIED,
                          "");
        else {
                none.journal.id = f->record.id;
                none.journal.outcome = LOCK_VERIFIED;
                lock_release(&none, f, a);
        }
        return true;
}

static bool is_same_step(const struct lock_due *a, const struct lock_due *b) {
        return lock_due_type(a) == lock_due_type(b) && lock_same(a->change, b->change);
}

static void begin(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *old = &s->journal;
        bool without = lock_due_stops(&f->due) == LOCK_STOPS_NOTHING;
        struct lock_journal *j = &a->journal;

        assert(f->due.step != LOCK_STEP_NONE);
        lock_write_journal(s, f, a, without ? LOCK_BEGUN : LOCK_ASKING, LOCK_OPEN);
        if (!is_same_step(&old->due, &f->due))
                j->tries = 0;
        j->due = f->due;
        j->id = f->random;
        j->standby = false;
        lock_copy(j->boot, sizeof j->boot, f->boot);
}

/* Stores the record's number in the journal, so that it outlives this process (rule 4). */
static bool store_number(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (f->read != LOCK_RECORD_READ || f->record.number <= s->journal.seen)
                return false;
        lock_write_journal(s, f, a, s->journal.phase, s->journal.outcome);
        return true;
}

/* Ends a standby that an earlier step began and did not end (rule 10). */
static bool end_standby(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (!s->journal.standby)
                return false;
        if (f->standby) {
                *a = (struct lock_action){ .what = LOCK_STANDBY_OFF };
                return true;
        }
        lock_write_journal(s, f, a, s->journal.phase, s->journal.outcome);
        a->journal.standby = false;
        return true;
}

static void idle(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        enum lock_why why = LOCK_WHY_NOTHING;
        const char *whom = "";

        assert(!lock_in_step(&s->journal) || !LOCK_RULE(STRANGE));
        if (end_standby(s, f, a) || store_number(s, f, a) || handle_orphan(s, f, a))
                return;
        if (f->due.step == LOCK_STEP_NONE) {
                lock_wait(f, a, LOCK_WHY_NOTHING, "");
                return;
        }
        if (lock_due_stops(&f->due) != LOCK_STOPS_NOTHING)
                why = lock_why_unavailable(s, f, &whom);
        if (why == LOCK_WHY_NOTHING)
                why = blocking_reason(s, f, &f->due, &whom);
        if (why == LOCK_WHY_NOTHING)
                begin(s, f, a);
        else
                lock_wait(f, a, why, whom);
}

static void later(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_due *old = &s->journal.due;
        bool same = is_same_step(old, &f->due) && !f->due.again;

        if (store_number(s, f, a))
                return;
        /* Publish the failure again if a reverted etcd has lost it. */
        if (f->record.number < s->seen && lock_publish_failure(s, f, a))
                return;
        if (s->journal.outcome == LOCK_FAILED_HERE)
                idle(s, f, a);
        else if (same && s->journal.tries >= LOCK_TRIES && LOCK_RULE(TRIES))
                lock_wait(f, a, LOCK_WHY_UNVERIFIED, "");
        else if (same && f->now_us < s->phase_us + LOCK_LATER_US)
                lock_wait(f, a, LOCK_WHY_LATER, "");
        else
                idle(s, f, a);
}

/* Checks that the planned step is still the one in the journal (rule 6). */
static bool planned(const struct lock_state *s, const struct lock_facts *f) {
        const struct lock_due *d = &s->journal.due;

        return !LOCK_RULE(PLAN) || is_same_step(d, &f->due);
}

static void asking(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const char *whom = "";

        if (lock_mine(s, f))
                lock_write_journal(s, f, a, LOCK_READY, LOCK_OPEN);
        else if (f->read == LOCK_RECORD_UNREAD) /* the lock may be ours */
                lock_wait(f, a, LOCK_WHY_ETCD, "");
        else if (!planned(s, f) || lock_why_unavailable(s, f, &whom) != LOCK_WHY_NOTHING ||
                 blocking_reason(s, f, &s->journal.due, &whom) != LOCK_WHY_NOTHING)
                lock_write_journal(s, f, a, LOCK_IDLE, LOCK_OPEN);
        else
                lock_take(s, f, a, false);
}

bool lock_ensure_standby(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        /* A single master has no other node to move the VIP to. */
        if (lock_due_stops(&s->journal.due) < LOCK_STOPS_APISERVER || lock_serves_alone(f) ||
            lock_is_cut_off(f) || !LOCK_RULE(STANDBY))
                return true;
        if (!f->standby && !s->journal.standby) {
                lock_write_journal(s, f, a, s->journal.phase, s->journal.outcome);
                a->journal.standby = true;
        } else if (!f->standby)
                *a = (struct lock_action){ .what = LOCK_STANDBY_ON };
        else if (f->address && LOCK_RULE(ADDRESS))
                lock_wait(f, a, LOCK_WHY_STANDBY, "");
        else
                return true;
        return false;
}

static bool is_still_allowed(const struct lock_state *s, const struct lock_facts *f) {
        bool needs_lock = lock_due_stops(&s->journal.due) != LOCK_STOPS_NOTHING;
        const char *whom = "";

        if (needs_lock && !lock_mine(s, f) && LOCK_RULE(TURN))
                return false;
        if (!planned(s, f))
                return false;
        return !LOCK_RULE(AGAIN) || blocking_reason(s, f, &s->journal.due, &whom) == LOCK_WHY_NOTHING;
}

/* Checks that the step may still begin. Nothing is stopped yet, so the lock is released at the first
 * doubt, because other masters may be waiting for it. */
static bool may_still_begin(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        bool needs = lock_due_stops(&s->journal.due) != LOCK_STOPS_NOTHING;
        bool booted = !lock_same(f->boot, s->journal.boot);

        assert(s->journal.phase == LOCK_READY || s->journal.phase == LOCK_BEGUN);
        if (f->read == LOCK_RECORD_UNREAD && needs) {
                lock_wait(f, a, LOCK_WHY_ETCD, "");
                return false;
        }
        if (!booted && is_still_allowed(s, f))
                return true;
        /* Under a different boot ID this journal is from an earlier boot, and the step may have been
         * performed. The lock is then treated as unknown to the journal, and released once the master is
         * healthy. */
        lock_write_journal(s, f, a, booted ? LOCK_IDLE : LOCK_ENDING, LOCK_OPEN);
        return false;
}

static void ready(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (!may_still_begin(s, f, a))
                return;
        if (!lock_within_timeout(s, f)) { /* no node takes over the VIP, so let other masters continue */
                lock_write_journal(s, f, a, LOCK_ENDING, LOCK_UNKNOWN);
                return;
        }
        if (!lock_ensure_standby(s, f, a))
                return;
        if (!LOCK_RULE(JOURNAL) && f->step.effect == LOCK_NOT_DONE) {
                lock_act(f, a, LOCK_ACT);
                return;
        }
        lock_write_journal(s, f, a, LOCK_BEGUN, LOCK_OPEN);
        lock_copy(a->journal.boot, sizeof a->journal.boot, f->boot);
}

static void begun(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        switch (f->step.effect) {
        case LOCK_NOT_DONE:
                if (may_still_begin(s, f, a) && lock_ensure_standby(s, f, a) && lock_confirmed(s, f, a))
                        lock_act(f, a, LOCK_ACT);
                return;
        case LOCK_RUNNING:
                if (!lock_hold(s, f, a, false) && lock_ensure_standby(s, f, a))
                        lock_wait(f, a, LOCK_WHY_RUNNING, "");
                return;
        case LOCK_DONE:
                lock_write_journal(s, f, a, LOCK_VERIFYING, LOCK_OPEN);
                return;
        case LOCK_FAILED:
                lock_write_journal(s, f, a, LOCK_ENDING, LOCK_UNKNOWN);
                return;
        }
}

static void unrecognized(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (LOCK_RULE(STRANGE))
                lock_wait(f, a, LOCK_WHY_UNRECOGNIZED, s->journal.unrecognized);
        else
                idle(s, f, a);
}

/* Tracks the highest record number, and when the record's current revision was first seen. */
static void watch(struct lock_state *s, const struct lock_facts *f) {
        if (f->record.number > s->seen)
                s->seen = f->record.number;
        if (f->read == LOCK_RECORD_READ && (s->watch_us == 0 || s->watch_revision != f->revision)) {
                s->watch_revision = f->revision;
                s->watch_us = f->now_us;
        }
}

void lock_init(struct lock_state *s, const struct lock_journal *j) {
        *s = (struct lock_state){ .journal = *j, .seen = j->seen };
}

void lock_next(struct lock_state *s, const struct lock_facts *f, struct lock_action *ret) {
        static void (*const phases[])(struct lock_state *, const struct lock_facts *,
                                      struct lock_action *) = {
                [LOCK_IDLE] = idle,
                [LOCK_ASKING] = asking,
                [LOCK_READY] = ready,
                [LOCK_BEGUN] = begun,
                [LOCK_VERIFYING] = lock_verifying,
                [LOCK_ROLLING_BACK] = lock_rolling_back,
                [LOCK_HALTED] = lock_halted,
                [LOCK_ENDING] = lock_ending,
                [LOCK_LATER] = later,
                [LOCK_UNRECOGNIZED] = unrecognized,
        };

        assert(s->journal.phase <= LOCK_UNRECOGNIZED && f->n_masters <= LOCK_MASTERS);
        if (s->phase_us == 0)
                s->phase_us = f->now_us;
        s->issued_us = f->now_us;
        if (f->probed_us < s->need_us || (f->now_us >= f->probed_us + LOCK_FRESH_US && LOCK_RULE(FRESH))) {
                *ret = (struct lock_action){ .what = LOCK_PROBE };
                return;
        }
        watch(s, f);
        lock_track_settle(s, f);
        if (lock_rescue(s, f, ret))
                return;
        if (lock_busy(&s->journal) && lock_is_old(s, f))
                lock_write_journal(s, f, ret, LOCK_IDLE, LOCK_OPEN);
        else
                phases[s->journal.phase](s, f, ret);
}

void lock_answer(struct lock_state *s, const struct lock_action *a, enum lock_result r, uint64_t now_us) {
        if (a->what == LOCK_WRITE_JOURNAL) {
                if (r != LOCK_OK)
                        return;
                if (a->journal.phase !=
                    s->journal.phase) { /* `effect` and `check` now refer to the new phase */
                        s->phase_us = s->steady_us = 0;
                        s->need_us = now_us;
                }
                s->journal = a->journal;
                return;
        }
        if (a->what == LOCK_PUT && r == LOCK_OK && *a->record.node && a->record.id == s->journal.id)
                s->confirmed_us = s->issued_us;
        if (a->what == LOCK_ROLL_BACK)
                s->tried_us = now_us;
        if (a->what != LOCK_WAIT)
                s->need_us = now_us;
}
