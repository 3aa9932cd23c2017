/* Rule 4: taking the turn, keeping it, and clearing it. */
#include "agent/maintenance/lock_priv.h"

bool turn_mine(const struct turn *t, const struct turn_facts *f) {
        return f->read == TURN_READ && t->journal.id != 0 && f->record.id == t->journal.id &&
               turn_same(f->record.node, f->node);
}

static const struct turn_master *find(const struct turn_facts *f, const char *name) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (turn_same(f->masters[i].name, name))
                        return &f->masters[i];
        return NULL;
}

/* The same revision for ten minutes, by the own clock: no clock of another decides anything. */
static bool silent(const struct turn *t, const struct turn_facts *f) {
        return !TURN_RULE(SILENCE) ||
               (t->watch_revision == f->revision && f->looked_us >= t->watch_us + TURN_SILENT_US);
}

enum turn_why turn_unread(const struct turn_facts *f, const char **whom) {
        *whom = f->read == TURN_NEWER ? TURN_KEY : "";
        return f->read == TURN_NEWER ? TURN_WHY_STRANGE : TURN_WHY_ETCD;
}

enum turn_why turn_free(const struct turn *t, const struct turn_facts *f, const char **whom) {
        const struct turn_record *r = &f->record;
        const struct turn_master *holder = find(f, r->node);

        if (f->read != TURN_READ)
                return turn_unread(f, whom);
        if (!*r->node || turn_mine(t, f) || !TURN_RULE(TURN))
                return TURN_WHY_NOTHING;
        *whom = r->node;
        if (!silent(t, f))
                return r->held ? TURN_WHY_LOOKED_AT : TURN_WHY_TURN;
        if (!holder) /* a person removed that master */
                return TURN_WHY_NOTHING;
        if (r->held)
                return TURN_WHY_LOOKED_AT;
        if (r->stops >= TURN_STOPS_ETCD && TURN_RULE(MACHINE))
                return holder->heard || holder->answers || holder->in_step ? TURN_WHY_TURN : TURN_WHY_DEAD;
        return TURN_RULE(TAKE_OVER) ? TURN_WHY_NOTHING : TURN_WHY_TURN;
}

bool turn_cleared(const struct turn *t, const struct turn_facts *f) {
        return f->read == TURN_READ && !*f->record.node && t->journal.id != 0 &&
               f->record.id == t->journal.id;
}

bool turn_is_old(const struct turn *t, const struct turn_facts *f) {
        return f->read == TURN_READ && turn_same(f->record.node, f->node) && f->record.id != t->journal.id &&
               f->record.number > t->journal.seen && t->journal.phase != TURN_STRANGE;
}

enum turn_why turn_lost(const struct turn *t, const struct turn_facts *f, const char **whom) {
        if (f->read != TURN_READ || f->record.number >= t->seen || !TURN_RULE(SET_BACK))
                return TURN_WHY_NOTHING;
        for (size_t i = 0; i < f->n_masters; i++)
                if (!f->masters[i].self && !f->masters[i].heard) {
                        *whom = f->masters[i].name;
                        return TURN_WHY_LOST;
                }
        return f->looked_us < t->watch_us + TURN_SILENT_US ? TURN_WHY_SET_BACK : TURN_WHY_NOTHING;
}

/* The record as it was read, with what is to be told. */
static void put(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;

        *a = (struct turn_action){ .what = TURN_PUT, .record = f->record, .revision = f->revision };
        if (j->due.again && j->outcome == TURN_OPEN)
                turn_record_forget(&a->record, j->due.change);
        if (j->outcome == TURN_REFUTED_HERE && TURN_RULE(REFUTED))
                turn_record_refute(&a->record, j->due.change, f->node);
}

void turn_take(const struct turn *t, const struct turn_facts *f, struct turn_action *a, bool held) {
        struct turn_record *r = &a->record;

        put(t, f, a);
        if (!turn_mine(t, f)) {
                /* Above all that this master has seen: after a look at all others etcd no longer counts as
                 * set back. Who takes again what was lost in the middle of a step has not looked. */
                if (t->journal.phase == TURN_ASKING && t->seen > r->number)
                        r->number = t->seen;
                r->number++;
                r->since_s = f->wall_s;
        }
        turn_copy(r->node, sizeof r->node, f->node);
        turn_copy(r->boot, sizeof r->boot, f->boot);
        turn_copy(r->step, sizeof r->step, turn_step_word(t->journal.due.step));
        r->id = t->journal.id;
        r->stops = turn_step_stops(t->journal.due.step);
        r->held = held;
}

bool turn_hold(const struct turn *t, const struct turn_facts *f, struct turn_action *a, bool held) {
        enum turn_stops stops = turn_step_stops(t->journal.due.step);
        bool late = t->confirmed_us == 0 || f->now_us >= t->confirmed_us + TURN_BEAT_US;

        if (stops == TURN_STOPS_NOTHING || f->read != TURN_READ)
                return false;
        if (turn_mine(t, f)) {
                if (held == f->record.held && (held || stops >= TURN_STOPS_ETCD || !late))
                        return false;
        } else if (!TURN_RULE(RETAKE) || turn_cleared(t, f) ||
                   (*f->record.node && !turn_same(f->record.node, f->node)))
                return false;
        /* else etcd was set back, and nobody has it */
        turn_take(t, f, a, held);
        return true;
}

bool turn_confirmed(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (turn_step_stops(t->journal.due.step) == TURN_STOPS_NOTHING || !TURN_RULE(CONFIRM) ||
            (t->confirmed_us != 0 && f->now_us < t->confirmed_us + TURN_CONFIRM_US - TURN_FRESH_US))
                return true;
        turn_take(t, f, a, false);
        return false;
}

bool turn_tell(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;

        if (f->read != TURN_READ || j->outcome != TURN_REFUTED_HERE || !TURN_RULE(REFUTED) ||
            turn_record_refuted(&f->record, j->due.change))
                return false;
        put(t, f, a);
        return true;
}

bool turn_release(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        if (!turn_mine(t, f))
                return turn_tell(t, f, a);
        put(t, f, a); /* which tells what was refuted, too: nobody begins it in between */
        *a->record.node = '\0';
        a->record.held = false;
        return true;
}
