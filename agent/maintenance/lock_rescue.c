/* Rule 12: etcd is full, and no turn can be written. */
#include "agent/maintenance/lock_priv.h"

#define SETTLE_US  (LOCK_FRESH_US + LOCK_S(3)) /* and the way of a request to its member */
#define STANDBY_US LOCK_S(20)                  /* until it goes on with the address */
#define AGAIN_US   LOCK_S(4)

static void wait_for(const struct lock_facts *f, struct lock_action *a, enum lock_why why, const char *whom) {
        lock_wait(f, a, why, whom);
        a->until_us = f->now_us + (lock_why_needs_operator(why) ? LOCK_SOON_US : AGAIN_US);
}

static bool lacks_room(const struct lock_master *m) {
        return m->voter && m->in_sync && !m->room;
}

static const struct lock_master *first_without_room(const struct lock_facts *f) {
        const struct lock_master *first = NULL;

        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (lacks_room(m) &&
                    (LOCK_RULE(ORDER) ? !first || strcmp(m->name, first->name) < 0 : !first || m->self))
                        first = m;
        return first;
}

/* A voter that is down, or is being defragmented: from here both look the same. */
static const struct lock_master *silent(const struct lock_facts *f) {
        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (m->voter && !m->in_sync && (m->self || m->busy || !f->force) && LOCK_RULE(ALL))
                        return m;
        return NULL;
}

static void note_tight(struct lock_state *t, const struct lock_facts *f) {
        bool tight = false;

        for (size_t i = 0; i < f->n_masters; i++)
                tight |= f->full && f->masters[i].self && lacks_room(&f->masters[i]);
        if (!tight)
                t->tight_us = 0;
        else if (t->tight_us == 0 || f->looked_us > t->tight_look_us + LOCK_GAP_US)
                t->tight_us = f->now_us;
        t->tight_look_us = f->looked_us;
}

/* What stands against making room here now, or against ending the alarm where all have some. */
static enum lock_why against(const struct lock_state *t, const struct lock_facts *f, const char **whom) {
        const struct lock_master *away = silent(f), *first = first_without_room(f);
        bool asked = f->due.step == LOCK_STEP_DEFRAGMENT && f->due.by_command;

        *whom = away ? away->name : first ? first->name : "";
        if (away)
                return away->busy ? LOCK_WHY_BUSY : LOCK_WHY_FULL_SILENT;
        if (!first)
                return LOCK_WHY_NOTHING;
        if (!first->self)
                return LOCK_WHY_FULL;
        if (f->paused && !asked)
                return LOCK_WHY_PAUSED;
        if (f->no_disk && LOCK_RULE(DISK))
                return LOCK_WHY_DISK;
        if (f->sending)
                return LOCK_WHY_SNAPSHOT;
        if (f->ineffective && LOCK_RULE(IN_VAIN))
                return LOCK_WHY_FULL_DATA;
        return f->looked_us < t->tight_us + SETTLE_US && LOCK_RULE(SETTLE) ? LOCK_WHY_FULL : LOCK_WHY_NOTHING;
}

static void make_room(struct lock_state *t, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &t->journal;
        bool aside;

        if (!j->rescue || t->rescue_us == 0)
                t->rescue_us = f->now_us;
        aside = !lock_serves_alone(f) && f->now_us < t->rescue_us + STANDBY_US;
        if (!j->rescue || (aside && !f->standby && !j->standby)) {
                lock_write_journal(t, f, a, j->phase, j->outcome);
                a->journal.rescue = true;
                a->journal.standby |= aside && !f->standby;
        } else if (aside && !f->standby)
                *a = (struct lock_action){ .what = LOCK_STANDBY_ON };
        else if (aside && f->address)
                wait_for(f, a, LOCK_WHY_STANDBY, "");
        else
                lock_act(f, a, LOCK_FREE_SPACE);
}

/* The standby stays where the step that the alarm has interrupted needs it. */
static void end_rescue(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &t->journal;
        bool needed = j->phase >= LOCK_READY && j->phase <= LOCK_HALTED &&
                      lock_step_stops(j->due.step) >= LOCK_STOPS_APISERVER;

        if (j->standby && f->standby && !needed) {
                *a = (struct lock_action){ .what = LOCK_STANDBY_OFF };
                return;
        }
        lock_write_journal(t, f, a, j->phase, j->outcome);
        a->journal.rescue = false;
        a->journal.standby &= needed;
}

bool lock_rescue(struct lock_state *t, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &t->journal;
        const char *whom;
        enum lock_why why;

        note_tight(t, f);
        if (j->phase == LOCK_UNRECOGNIZED || (!f->full && !j->rescue) || !LOCK_RULE(RESCUE))
                return false;
        if (f->read ==
            LOCK_RECORD_UNREAD) { /* this member may still be at it; but rule 7 holds for what is down */
                wait_for(f, a, LOCK_WHY_ETCD, "");
                return j->rescue && (j->phase < LOCK_BEGUN || j->phase > LOCK_HALTED);
        }
        t->phase_us = f->now_us; /* nothing can be proven meanwhile, so no patience is used up */
        t->steady_us = 0;
        why = against(t, f, &whom);
        if (f->full && why == LOCK_WHY_NOTHING && first_without_room(f))
                make_room(t, f, a);
        else if (j->rescue)
                end_rescue(t, f, a);
        else if (why == LOCK_WHY_NOTHING)
                lock_act(f, a, LOCK_DISARM_ALARM);
        else
                wait_for(f, a, why, whom);
        return true;
}
