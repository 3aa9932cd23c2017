/* What comes next, as long as nothing of this machine has been stopped; then lock_verify.c goes on. */
#include "agent/maintenance/lock.h"
#include "agent/maintenance/lock_priv.h"

void turn_wait(const struct turn_facts *f, struct turn_action *a, enum turn_why why, const char *whom) {
        /* What agents say changes within seconds, and no change in etcd tells of it. */
        bool soon = (why >= TURN_WHY_STANDBY && why < TURN_WHY_LATER) || why == TURN_WHY_BUSY ||
                    why == TURN_WHY_AGENTS || why == TURN_WHY_SNAPSHOT;

        *a = (struct turn_action){ .what = TURN_WAIT, .why = why };
        a->until_us = f->now_us + (soon ? TURN_SOON_US : TURN_IDLE_US);
        turn_copy(a->whom, sizeof a->whom, whom);
}

void turn_act(const struct turn_facts *f, struct turn_action *a, enum turn_do what) {
        *a = (struct turn_action){ .what = what, .until_us = UINT64_MAX };
        if (TURN_RULE(FRESH))
                a->until_us = f->looked_us + TURN_FRESH_US;
}

void turn_keep(const struct turn *t, const struct turn_facts *f, struct turn_action *a, enum turn_phase phase,
               enum turn_outcome outcome) {
        *a = (struct turn_action){ .what = TURN_KEEP, .journal = t->journal };
        a->journal.phase = phase;
        a->journal.outcome = outcome;
        if (f->read == TURN_READ && f->record.number > a->journal.seen)
                a->journal.seen = f->record.number;
}

/* What stands against this step beside the turn itself: looked at before it is taken, and again after. */
static enum turn_why against(const struct turn *t, const struct turn_facts *f, const struct turn_due *due,
                             const char **whom) {
        const char *node = turn_record_refuted(&f->record, due->change);
        enum turn_why lost = turn_lost(t, f, whom);

        if (f->paused && !due->by_command)
                return TURN_WHY_PAUSED;
        if (due->step == TURN_STEP_DEFRAGMENT && f->no_disk && TURN_RULE(DISK))
                return TURN_WHY_DISK;
        if (due->step == TURN_STEP_DEFRAGMENT && f->sending)
                return TURN_WHY_SNAPSHOT;
        if (node && !due->again) {
                *whom = node;
                return TURN_WHY_REFUTED;
        }
        if (lost != TURN_WHY_NOTHING)
                return lost;
        for (size_t i = 0; i < f->n_masters && TURN_RULE(BUSY); i++)
                if (!f->masters[i].self && f->masters[i].busy) {
                        *whom = f->masters[i].name;
                        return TURN_WHY_BUSY;
                }
        return turn_budget(f, due, whom);
}

/* A turn of this master that its journal does not know: a write that came late, a disk or an etcd that was
 * set back. *a clears it, or waits until that is safe. */
static bool orphan(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        struct turn none = *t;

        if (f->read != TURN_READ || !turn_same(f->record.node, f->node) || !TURN_RULE(ORPHAN))
                return false;
        if (f->record.held && !f->ended)
                turn_wait(f, a, TURN_WHY_LOOKED_AT, f->node);
        else if (!turn_is_steady(t, f))
                turn_wait(f, a, f->well || turn_patient(t, f) ? TURN_WHY_PROOF : TURN_WHY_UNPROVEN, "");
        else {
                none.journal.id = f->record.id;
                none.journal.outcome = TURN_PROVEN;
                turn_release(&none, f, a);
        }
        return true;
}

static void begin(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *old = &t->journal;
        bool without = turn_step_stops(f->due.step) == TURN_STOPS_NOTHING;
        struct turn_journal *j = &a->journal;

        turn_keep(t, f, a, without ? TURN_BEGUN : TURN_ASKING, TURN_OPEN);
        if (!turn_same(old->due.change, f->due.change) || old->due.step != f->due.step)
                j->tries = 0;
        j->due = f->due;
        j->id = f->random;
        j->standby = false;
        turn_copy(j->boot, sizeof j->boot, f->boot);
}

/* Rule 4: what this master knows of the record outlives its process. */
static bool learn(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (f->read != TURN_READ || f->record.number <= t->journal.seen)
                return false;
        turn_keep(t, f, a, t->journal.phase, t->journal.outcome);
        return true;
}

/* Rule 10: what a journal of before began, and did not end. */
static bool end_standby(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (!t->journal.standby)
                return false;
        if (f->standby) {
                *a = (struct turn_action){ .what = TURN_STANDBY_OFF };
                return true;
        }
        turn_keep(t, f, a, t->journal.phase, t->journal.outcome);
        a->journal.standby = false;
        return true;
}

static void idle(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        bool nothing = turn_step_stops(f->due.step) == TURN_STOPS_NOTHING;
        enum turn_why why = TURN_WHY_NOTHING;
        const char *whom = "";

        if (end_standby(t, f, a) || learn(t, f, a) || orphan(t, f, a))
                ;
        else if (f->due.step == TURN_STEP_NONE)
                turn_wait(f, a, TURN_WHY_NOTHING, "");
        else if ((nothing || (why = turn_free(t, f, &whom)) == TURN_WHY_NOTHING) &&
                 (why = against(t, f, &f->due, &whom)) == TURN_WHY_NOTHING)
                begin(t, f, a);
        else
                turn_wait(f, a, why, whom);
}

static void later(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_due *old = &t->journal.due;
        bool same = old->step == f->due.step && turn_same(old->change, f->due.change) && !f->due.again;

        /* What an etcd that was set back does not know any more. */
        if (learn(t, f, a) || (f->record.number < t->seen && turn_tell(t, f, a)))
                return;
        if (t->journal.outcome == TURN_REFUTED_HERE)
                idle(t, f, a);
        else if (same && t->journal.tries >= TURN_TRIES && TURN_RULE(TRIES))
                turn_wait(f, a, TURN_WHY_UNPROVEN, "");
        else if (same && f->now_us < t->phase_us + TURN_LATER_US)
                turn_wait(f, a, TURN_WHY_LATER, "");
        else
                idle(t, f, a);
}

/* Rule 6: the plan is still this step. */
static bool planned(const struct turn *t, const struct turn_facts *f) {
        const struct turn_due *d = &t->journal.due;

        return !TURN_RULE(PLAN) || (f->due.step == d->step && turn_same(f->due.change, d->change));
}

static void asking(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const char *whom = "";

        if (turn_mine(t, f))
                turn_keep(t, f, a, TURN_READY, TURN_OPEN);
        else if (f->read == TURN_UNREAD) /* perhaps it is ours */
                turn_wait(f, a, TURN_WHY_ETCD, "");
        else if (!planned(t, f) || turn_free(t, f, &whom) != TURN_WHY_NOTHING ||
                 against(t, f, &t->journal.due, &whom) != TURN_WHY_NOTHING)
                turn_keep(t, f, a, TURN_IDLE, TURN_OPEN);
        else
                turn_take(t, f, a, false);
}

bool turn_stands_by(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        /* One master alone has nobody to give the address to. */
        if (turn_step_stops(t->journal.due.step) < TURN_STOPS_APISERVER || turn_serves_alone(f) ||
            !TURN_RULE(STANDBY))
                return true;
        if (!f->standby && !t->journal.standby) {
                turn_keep(t, f, a, t->journal.phase, t->journal.outcome);
                a->journal.standby = true;
        } else if (!f->standby)
                *a = (struct turn_action){ .what = TURN_STANDBY_ON };
        else if (f->address && TURN_RULE(ADDRESS))
                turn_wait(f, a, TURN_WHY_STANDBY, "");
        else
                return true;
        return false;
}

/* Nothing is stopped yet, and the turn is given back at the first doubt: others may be waiting for it. */
static bool still_good(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        bool needs = turn_step_stops(t->journal.due.step) != TURN_STOPS_NOTHING;
        bool booted = !turn_same(f->boot, t->journal.boot);
        const char *whom = "";

        if (f->read == TURN_UNREAD && needs) {
                turn_wait(f, a, TURN_WHY_ETCD, "");
                return false;
        }
        if (!booted && (!needs || turn_mine(t, f) || !TURN_RULE(TURN)) && planned(t, f) &&
            (!TURN_RULE(AGAIN) || against(t, f, &t->journal.due, &whom) == TURN_WHY_NOTHING))
                return true;
        /* Under another boot id this is a journal of before, and the step may have been done: then the turn
         * is cleared as one that the journal does not know, when all is well. */
        turn_keep(t, f, a, booted ? TURN_IDLE : TURN_ENDING, TURN_OPEN);
        return false;
}

static void ready(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (!still_good(t, f, a))
                return;
        if (!turn_patient(t, f)) { /* nobody takes the address: others may go on */
                turn_keep(t, f, a, TURN_ENDING, TURN_UNKNOWN);
                return;
        }
        if (!turn_stands_by(t, f, a))
                return;
        if (!TURN_RULE(JOURNAL) && f->effect == TURN_NOT_DONE) {
                turn_act(f, a, TURN_ACT);
                return;
        }
        turn_keep(t, f, a, TURN_BEGUN, TURN_OPEN);
        turn_copy(a->journal.boot, sizeof a->journal.boot, f->boot);
}

static void begun(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        switch (f->effect) {
        case TURN_NOT_DONE:
                if (still_good(t, f, a) && turn_stands_by(t, f, a) && turn_confirmed(t, f, a))
                        turn_act(f, a, TURN_ACT);
                return;
        case TURN_RUNNING:
                if (!turn_hold(t, f, a, false) && turn_stands_by(t, f, a))
                        turn_wait(f, a, TURN_WHY_RUNNING, "");
                return;
        case TURN_DONE:
                turn_keep(t, f, a, TURN_PROVING, TURN_OPEN);
                return;
        case TURN_FAILED:
                turn_keep(t, f, a, TURN_ENDING, TURN_UNKNOWN);
                return;
        }
}

static void strange(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (TURN_RULE(STRANGE))
                turn_wait(f, a, TURN_WHY_STRANGE, t->journal.strange);
        else
                idle(t, f, a);
}

/* The record of another, as it was first seen. */
static void watch(struct turn *t, const struct turn_facts *f) {
        if (f->record.number > t->seen)
                t->seen = f->record.number;
        if (f->read == TURN_READ && (t->watch_us == 0 || t->watch_revision != f->revision)) {
                t->watch_revision = f->revision;
                t->watch_us = f->now_us;
        }
}

void turn_init(struct turn *t, const struct turn_journal *j) {
        *t = (struct turn){ .journal = *j, .seen = j->seen };
}

void turn_next(struct turn *t, const struct turn_facts *f, struct turn_action *ret) {
        static void (*const phases[])(struct turn *, const struct turn_facts *, struct turn_action *) = {
                [TURN_IDLE] = idle,
                [TURN_ASKING] = asking,
                [TURN_READY] = ready,
                [TURN_BEGUN] = begun,
                [TURN_PROVING] = turn_proving,
                [TURN_TAKING_BACK] = turn_taking_back,
                [TURN_HELD] = turn_holding,
                [TURN_ENDING] = turn_ending,
                [TURN_LATER] = later,
                [TURN_STRANGE] = strange,
        };

        if (t->phase_us == 0)
                t->phase_us = f->now_us;
        t->issued_us = f->now_us;
        if (f->looked_us < t->need_us || (f->now_us >= f->looked_us + TURN_FRESH_US && TURN_RULE(FRESH))) {
                *ret = (struct turn_action){ .what = TURN_LOOK };
                return;
        }
        watch(t, f);
        turn_steady(t, f);
        if (turn_rescue(t, f, ret))
                return;
        if (turn_busy(&t->journal) && turn_is_old(t, f))
                turn_keep(t, f, ret, TURN_IDLE, TURN_OPEN);
        else
                phases[t->journal.phase](t, f, ret);
}

void turn_answer(struct turn *t, const struct turn_action *a, enum turn_result r, uint64_t now_us) {
        if (a->what == TURN_KEEP) {
                if (r != TURN_WENT)
                        return;
                if (a->journal.phase != t->journal.phase) { /* effect and proof now speak of something else */
                        t->phase_us = t->steady_us = 0;
                        t->need_us = now_us;
                }
                t->journal = a->journal;
                return;
        }
        if (a->what == TURN_PUT && r == TURN_WENT && *a->record.node && a->record.id == t->journal.id)
                t->confirmed_us = t->issued_us;
        if (a->what == TURN_TAKE_BACK)
                t->tried_us = now_us;
        if (a->what != TURN_WAIT)
                t->need_us = now_us;
}
