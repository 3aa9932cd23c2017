/* Rule 12: etcd is full, and no turn can be written. */
#include "agent/maintenance/lock_priv.h"

#define SETTLE_US  (TURN_FRESH_US + TURN_S(3)) /* and the way of a request to its member */
#define STANDBY_US TURN_S(20)                  /* until it goes on with the address */
#define AGAIN_US   TURN_S(4)

static void wait_for(const struct turn_facts *f, struct turn_action *a, enum turn_why why, const char *whom) {
        turn_wait(f, a, why, whom);
        a->until_us = f->now_us + (turn_why_person(why) ? TURN_SOON_US : AGAIN_US);
}

static bool lacks_room(const struct turn_master *m) {
        return m->voter && m->in_step && !m->room;
}

static const struct turn_master *first_without_room(const struct turn_facts *f) {
        const struct turn_master *first = NULL;

        for (const struct turn_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (lacks_room(m) &&
                    (TURN_RULE(ORDER) ? !first || strcmp(m->name, first->name) < 0 : !first || m->self))
                        first = m;
        return first;
}

/* A voter that is down, or is being defragmented: from here both look the same. */
static const struct turn_master *silent(const struct turn_facts *f) {
        for (const struct turn_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (m->voter && !m->in_step && (m->self || m->busy || !f->force) && TURN_RULE(ALL))
                        return m;
        return NULL;
}

static void note_tight(struct turn *t, const struct turn_facts *f) {
        bool tight = false;

        for (size_t i = 0; i < f->n_masters; i++)
                tight |= f->full && f->masters[i].self && lacks_room(&f->masters[i]);
        if (!tight)
                t->tight_us = 0;
        else if (t->tight_us == 0 || f->looked_us > t->tight_look_us + TURN_GAP_US)
                t->tight_us = f->now_us;
        t->tight_look_us = f->looked_us;
}

/* What stands against making room here now, or against ending the alarm where all have some. */
static enum turn_why against(const struct turn *t, const struct turn_facts *f, const char **whom) {
        const struct turn_master *away = silent(f), *first = first_without_room(f);
        bool asked = f->due.step == TURN_STEP_DEFRAGMENT && f->due.by_command;

        *whom = away ? away->name : first ? first->name : "";
        if (away)
                return away->busy ? TURN_WHY_BUSY : TURN_WHY_FULL_SILENT;
        if (!first)
                return TURN_WHY_NOTHING;
        if (!first->self)
                return TURN_WHY_FULL;
        if (f->paused && !asked)
                return TURN_WHY_PAUSED;
        if (f->no_disk && TURN_RULE(DISK))
                return TURN_WHY_DISK;
        if (f->sending)
                return TURN_WHY_SNAPSHOT;
        if (f->in_vain && TURN_RULE(IN_VAIN))
                return TURN_WHY_FULL_DATA;
        return f->looked_us < t->tight_us + SETTLE_US && TURN_RULE(SETTLE) ? TURN_WHY_FULL : TURN_WHY_NOTHING;
}

static void make_room(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;
        bool aside;

        if (!j->rescue || t->rescue_us == 0)
                t->rescue_us = f->now_us;
        aside = !turn_serves_alone(f) && f->now_us < t->rescue_us + STANDBY_US;
        if (!j->rescue || (aside && !f->standby && !j->standby)) {
                turn_keep(t, f, a, j->phase, j->outcome);
                a->journal.rescue = true;
                a->journal.standby |= aside && !f->standby;
        } else if (aside && !f->standby)
                *a = (struct turn_action){ .what = TURN_STANDBY_ON };
        else if (aside && f->address)
                wait_for(f, a, TURN_WHY_STANDBY, "");
        else
                turn_act(f, a, TURN_MAKE_ROOM);
}

/* The standby stays where the step that the alarm has interrupted needs it. */
static void end_rescue(const struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;
        bool needed = j->phase >= TURN_READY && j->phase <= TURN_HELD &&
                      turn_step_stops(j->due.step) >= TURN_STOPS_APISERVER;

        if (j->standby && f->standby && !needed) {
                *a = (struct turn_action){ .what = TURN_STANDBY_OFF };
                return;
        }
        turn_keep(t, f, a, j->phase, j->outcome);
        a->journal.rescue = false;
        a->journal.standby &= needed;
}

bool turn_rescue(struct turn *t, const struct turn_facts *f, struct turn_action *a) {
        const struct turn_journal *j = &t->journal;
        const char *whom;
        enum turn_why why;

        note_tight(t, f);
        if (j->phase == TURN_STRANGE || (!f->full && !j->rescue) || !TURN_RULE(RESCUE))
                return false;
        if (f->read == TURN_UNREAD) { /* this member may still be at it; but rule 7 holds for what is down */
                wait_for(f, a, TURN_WHY_ETCD, "");
                return j->rescue && (j->phase < TURN_BEGUN || j->phase > TURN_HELD);
        }
        t->phase_us = f->now_us; /* nothing can be proven meanwhile, so no patience is used up */
        t->steady_us = 0;
        why = against(t, f, &whom);
        if (f->full && why == TURN_WHY_NOTHING && first_without_room(f))
                make_room(t, f, a);
        else if (j->rescue)
                end_rescue(t, f, a);
        else if (why == TURN_WHY_NOTHING)
                turn_act(f, a, TURN_END_ALARM);
        else
                wait_for(f, a, why, whom);
        return true;
}
