/* Rule 4: acquiring, keeping and releasing the lock. */
#include "agent/lifecycle/maintenance/lock_priv.h"

bool lock_mine(const struct lock_state *s, const struct lock_facts *f) {
        return f->read == LOCK_RECORD_READ && s->journal.id != 0 && f->record.id == s->journal.id &&
               lock_same(f->record.node, f->node);
}

static const struct lock_master *find(const struct lock_facts *f, const char *name) {
        for (size_t i = 0; i < f->n_masters; i++)
                if (lock_same(f->masters[i].name, name))
                        return &f->masters[i];
        return NULL;
}

/* Returns true if the record has kept its revision for ten minutes. Only the local clock is used, so that
 * no other master's clock affects the decision. */
static bool silent(const struct lock_state *s, const struct lock_facts *f) {
        return !LOCK_RULE(SILENCE) ||
               (s->watch_revision == f->revision && f->probed_us >= s->watch_us + LOCK_SILENT_US);
}

/* The reason to wait for a silent holder whose lock cannot be taken over. Without its etcd member, a master
 * is not healthy, and does not release the lock. */
static enum lock_why why_kept(const struct lock_master *holder) {
        if (holder->in_sync)
                return LOCK_WHY_LOCKED;
        if (!holder->reachable && !holder->answers)
                return LOCK_WHY_DEAD;
        return holder->voter ? LOCK_WHY_STUCK : LOCK_WHY_LOCKED;
}

enum lock_why lock_unread(const struct lock_facts *f, const char **whom) {
        *whom = f->read == LOCK_RECORD_NEWER ? LOCK_KEY : "";
        return f->read == LOCK_RECORD_NEWER ? LOCK_WHY_UNRECOGNIZED : LOCK_WHY_ETCD;
}

enum lock_why lock_why_unavailable(const struct lock_state *s, const struct lock_facts *f,
                                   const char **whom) {
        const struct lock_record *r = &f->record;
        const struct lock_master *holder = find(f, r->node);

        if (f->read != LOCK_RECORD_READ)
                return lock_unread(f, whom);
        if (!*r->node || lock_mine(s, f) || !LOCK_RULE(TURN))
                return LOCK_WHY_NOTHING;
        *whom = r->node;
        if (!silent(s, f))
                return r->held ? LOCK_WHY_HALTED : LOCK_WHY_LOCKED;
        if (!holder) /* the operator removed that master */
                return LOCK_WHY_NOTHING;
        if (r->held)
                return LOCK_WHY_HALTED;
        if (r->stops >= LOCK_STOPS_ETCD && LOCK_RULE(MACHINE))
                return why_kept(holder);
        return LOCK_RULE(TAKE_OVER) ? LOCK_WHY_NOTHING : LOCK_WHY_LOCKED;
}

bool lock_cleared(const struct lock_state *s, const struct lock_facts *f) {
        return f->read == LOCK_RECORD_READ && !*f->record.node && s->journal.id != 0 &&
               f->record.id == s->journal.id;
}

bool lock_is_old(const struct lock_state *s, const struct lock_facts *f) {
        return f->read == LOCK_RECORD_READ && lock_same(f->record.node, f->node) &&
               f->record.id != s->journal.id && f->record.number > s->journal.seen &&
               s->journal.phase != LOCK_UNRECOGNIZED;
}

enum lock_why lock_lost(const struct lock_state *s, const struct lock_facts *f, const char **whom) {
        if (f->read != LOCK_RECORD_READ || f->record.number >= s->seen || !LOCK_RULE(SET_BACK))
                return LOCK_WHY_NOTHING;
        for (size_t i = 0; i < f->n_masters; i++)
                if (!f->masters[i].self && !f->masters[i].reachable) {
                        *whom = f->masters[i].name;
                        return LOCK_WHY_LOST;
                }
        return f->probed_us < s->watch_us + LOCK_SILENT_US ? LOCK_WHY_REVERTED : LOCK_WHY_NOTHING;
}

/* Prepares a write of the record as it was read, with this master's failure added or cleared. */
static void put(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;

        assert(f->read == LOCK_RECORD_READ || !LOCK_RULE(TURN));
        *a = (struct lock_action){ .what = LOCK_PUT, .record = f->record, .revision = f->revision };
        if (j->due.again && j->outcome == LOCK_OPEN)
                lock_record_forget(&a->record, j->due.change);
        if (j->outcome == LOCK_FAILED_HERE && LOCK_RULE(REFUTED))
                lock_record_add_failure(&a->record, j->due.change, f->node);
}

void lock_take(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a, bool held) {
        struct lock_record *r = &a->record;

        put(s, f, a);
        if (!lock_mine(s, f)) {
                /* Use a number above all that this master has seen: once it has probed all other masters,
                 * etcd no longer counts as reverted. A master that reacquires a lost lock during a step
                 * has not done that probe. */
                if (s->journal.phase == LOCK_ASKING && s->seen > r->number)
                        r->number = s->seen;
                r->number++;
                r->since_s = f->wall_s;
        }
        lock_copy(r->node, sizeof r->node, f->node);
        lock_copy(r->boot, sizeof r->boot, f->boot);
        lock_copy(r->step, sizeof r->step, lock_due_type(&s->journal.due)->word);
        r->id = s->journal.id;
        r->stops = lock_due_stops(&s->journal.due);
        r->held = held;
}

bool lock_hold(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a, bool held) {
        enum lock_stops stops = lock_due_stops(&s->journal.due);
        bool late = s->confirmed_us == 0 || f->now_us >= s->confirmed_us + LOCK_BEAT_US;

        if (stops == LOCK_STOPS_NOTHING || f->read != LOCK_RECORD_READ)
                return false;
        if (lock_mine(s, f)) {
                if (held == f->record.held && (held || stops >= LOCK_STOPS_ETCD || !late))
                        return false;
        } else if (!LOCK_RULE(RETAKE) || lock_cleared(s, f) ||
                   (*f->record.node && !lock_same(f->record.node, f->node)))
                return false;
        /* Otherwise etcd was reverted, and no other master holds the lock. */
        lock_take(s, f, a, held);
        return true;
}

bool lock_confirmed(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (lock_due_stops(&s->journal.due) == LOCK_STOPS_NOTHING || !LOCK_RULE(CONFIRM) ||
            (s->confirmed_us != 0 && f->now_us < s->confirmed_us + LOCK_CONFIRM_US - LOCK_FRESH_US))
                return true;
        lock_take(s, f, a, false);
        return false;
}

bool lock_publish_failure(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;

        if (f->read != LOCK_RECORD_READ || j->outcome != LOCK_FAILED_HERE || !LOCK_RULE(REFUTED) ||
            lock_record_failure(&f->record, j->due.change))
                return false;
        put(s, f, a);
        return true;
}

bool lock_release(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        if (!lock_mine(s, f))
                return lock_publish_failure(s, f, a);
        put(s, f, a); /* also publishes a failure, so that no master begins the change in between */
        *a->record.node = '\0';
        a->record.held = false;
        return true;
}
