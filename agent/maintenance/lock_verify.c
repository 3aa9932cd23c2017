/* After something was stopped: proof, taking back, and the end (rules 3 and 7). */
#include "agent/maintenance/lock_priv.h"

/* A person has put files of their own in the place of the step's, and says that it is over. They stay. */
static bool is_mended(const struct turn_facts *f) {
        return f->foreign && f->ended;
}

/* Where the journal speaks of a step, its proof; else, and when a person says that it is over, all that a
 * master has. */
static bool proof(const struct turn *t, const struct turn_facts *f) {
        enum turn_phase p = t->journal.phase;

        return (p == TURN_PROVING || p == TURN_TAKING_BACK) && !is_mended(f) ? f->proof == TURN_IS_PROVEN
                                                                             : f->well;
}

void turn_steady(struct turn *t, const struct turn_facts *f) {
        if (!proof(t, f))
                t->steady_us = 0;
        else if (t->steady_us == 0 || f->looked_us > t->proof_us + TURN_GAP_US)
                t->steady_us = f->now_us;
        t->proof_us = f->looked_us;
}

bool turn_is_steady(const struct turn *t, const struct turn_facts *f) {
        uint64_t long_enough_us = f->settle_us ? f->settle_us : TURN_STEADY_US;

        return t->steady_us != 0 && (f->looked_us >= t->steady_us + long_enough_us || !TURN_RULE(STEADY));
}

bool turn_patient(const struct turn *t, const struct turn_facts *f) {
        return f->now_us < t->phase_us + TURN_PATIENCE_US;
}

void turn_proving(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_due *due = &t->journal.due;
        bool rebooted =
                !due->reboots || f->ended || !turn_same(f->boot, t->journal.boot) || !TURN_RULE(REBOOT);
        bool over = !turn_patient(t, f), refuted = f->proof == TURN_IS_REFUTED;
        enum turn_outcome outcome = refuted || !TURN_RULE(UNKNOWN) ? TURN_REFUTED_HERE : TURN_UNKNOWN;

        if (turn_hold(t, f, a, false) || !turn_stands_by(t, f, a))
                return;
        if (!rebooted)
                turn_wait(f, a, TURN_WHY_REBOOT, "");
        else if (turn_is_steady(t, f))
                turn_keep(t, f, a, TURN_ENDING, TURN_PROVEN);
        else if (over && turn_cleared(t, f))
                turn_keep(t, f, a, TURN_ENDING, TURN_OPEN);
        else if (f->foreign && TURN_RULE(FOREIGN)) /* rule 9 */
                turn_wait(f, a, TURN_WHY_FOREIGN, "");
        else if (!refuted && !over)
                turn_wait(f, a, TURN_WHY_PROOF, "");
        else if (due->can_take_back)
                turn_keep(t, f, a, TURN_TAKING_BACK, outcome);
        else if (refuted)
                turn_keep(t, f, a, TURN_HELD, outcome);
        else
                turn_wait(f, a, TURN_WHY_UNPROVEN, "");
}

/* What would be stopped by taking the step back is down already. */
static bool is_down(const struct turn *t, const struct turn_facts *f) {
        enum turn_stops stops = turn_step_stops(t->journal.due.step);

        for (size_t i = 0; i < f->n_masters; i++)
                if (f->masters[i].self)
                        return stops < TURN_STOPS_ETCD ? !f->masters[i].answers : !f->masters[i].in_step;
        return false;
}

/* Taking back stops something once more, so it needs what the step needed; but not what is down. */
static void put_old_back(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        enum turn_stops stops = turn_step_stops(t->journal.due.step);
        enum turn_why why;
        const char *whom = "";

        if (f->foreign && TURN_RULE(FOREIGN))
                turn_wait(f, a, TURN_WHY_FOREIGN, "");
        else if (stops == TURN_STOPS_NOTHING || (is_down(t, f) && TURN_RULE(DOWN)))
                turn_act(f, a, TURN_TAKE_BACK);
        else if ((why = turn_free(t, f, &whom)) != TURN_WHY_NOTHING ||
                 (why = turn_budget(f, &t->journal.due, &whom)) != TURN_WHY_NOTHING)
                turn_wait(f, a, why, whom);
        else if (turn_confirmed(t, f, a))
                turn_act(f, a, TURN_TAKE_BACK);
}

void turn_taking_back(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        enum turn_outcome outcome = t->journal.outcome;
        bool in_vain = t->tried_us >= t->phase_us && !turn_patient(t, f);

        if (turn_tell(t, f, a) || turn_hold(t, f, a, false) || !turn_stands_by(t, f, a))
                return;
        if ((f->effect == TURN_DONE && !TURN_RULE(BACK_PROVEN)) ||
            ((f->effect == TURN_DONE || is_mended(f)) && turn_is_steady(t, f)))
                turn_keep(t, f, a, TURN_ENDING, outcome);
        else if (f->effect == TURN_NOT_DONE && !in_vain)
                put_old_back(t, f, a);
        else if (f->effect == TURN_FAILED || f->proof == TURN_IS_REFUTED || !turn_patient(t, f))
                turn_keep(t, f, a, TURN_RULE(HELD) ? TURN_HELD : TURN_ENDING, outcome);
        else
                turn_wait(f, a, TURN_WHY_PROOF, "");
}

void turn_holding(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        bool old_files = t->journal.due.can_take_back && f->effect != TURN_DONE && f->effect != TURN_RUNNING;

        if (turn_tell(t, f, a) || turn_hold(t, f, a, true) || !turn_stands_by(t, f, a))
                return;
        if (turn_cleared(t, f) || (f->ended && turn_is_steady(t, f)))
                turn_keep(t, f, a, TURN_ENDING, t->journal.outcome);
        else if (old_files && !f->foreign && is_down(t, f) && f->now_us >= t->tried_us + TURN_SILENT_US)
                turn_act(f, a, TURN_TAKE_BACK);
        else
                turn_wait(f, a, f->ended ? TURN_WHY_UNPROVEN : TURN_WHY_LOOKED_AT, f->node);
}

void turn_ending(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;
        bool needs = turn_step_stops(j->due.step) != TURN_STOPS_NOTHING;
        const char *whom = "";

        /* The address may come back before another master goes on standby. */
        if (f->standby && (j->standby || !TURN_RULE(OWN_STANDBY)))
                *a = (struct turn_action){ .what = TURN_STANDBY_OFF };
        else if (f->read != TURN_READ && (needs || j->outcome == TURN_REFUTED_HERE))
                turn_wait(f, a, turn_unread(f, &whom), whom);
        else if (!turn_release(t, f, a)) {
                bool later = j->outcome == TURN_UNKNOWN || j->outcome == TURN_REFUTED_HERE;

                turn_keep(t, f, a, later ? TURN_LATER : TURN_IDLE, j->outcome);
                a->journal.standby = false;
                a->journal.tries += j->outcome == TURN_UNKNOWN;
        }
}
