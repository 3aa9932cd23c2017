/* Rule 12: freeing space while etcd is full and the lock cannot be written. */
#include "agent/lifecycle/maintenance/lock_priv.h"

/* The 3 s are for a request to reach its member. */
constexpr uint64_t SETTLE_US = LOCK_FRESH_US + LOCK_S(3);
constexpr uint64_t STANDBY_US = LOCK_S(20); /* then it continues even while holding the VIP */
constexpr uint64_t AGAIN_US = LOCK_S(4);

static void wait_for(const struct lock_facts *f, struct lock_action *a, enum lock_why why, const char *whom) {
        lock_wait(f, a, why, whom);
        a->until_us = f->now_us + (lock_why_needs_operator(why) ? LOCK_SOON_US : AGAIN_US);
}

static bool out_of_room(const struct lock_master *m) {
        return m->voter && m->in_sync && !m->room;
}

static const struct lock_master *first_without_room(const struct lock_facts *f) {
        const struct lock_master *first = NULL;

        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (out_of_room(m) &&
                    (LOCK_RULE(ORDER) ? !first || strcmp(m->name, first->name) < 0 : !first || m->self))
                        first = m;
        return first;
}

/* Finds a voter that is down or is being defragmented. The two cases look the same from here. */
static const struct lock_master *unresponsive_voter(const struct lock_facts *f) {
        for (const struct lock_master *m = f->masters; m < f->masters + f->n_masters; m++)
                if (m->voter && !m->in_sync && (m->self || m->busy || !f->force) && LOCK_RULE(ALL))
                        return m;
        return NULL;
}

static void track_low_space(struct lock_state *s, const struct lock_facts *f) {
        bool tight = false;

        for (size_t i = 0; i < f->n_masters; i++)
                tight |= f->full && f->masters[i].self && out_of_room(&f->masters[i]);
        if (!tight)
                s->tight_us = 0;
        else if (s->tight_us == 0 || f->probed_us > s->tight_probe_us + LOCK_GAP_US)
                s->tight_us = f->now_us;
        s->tight_probe_us = f->probed_us;
}

/* Returns what blocks freeing space here now or, if all members have room, disarming the alarm. */
static enum lock_why blocking_reason(const struct lock_state *s, const struct lock_facts *f,
                                     const char **whom) {
        const struct lock_master *missing = unresponsive_voter(f), *first = first_without_room(f);
        bool asked = f->due.step == LOCK_STEP_DEFRAGMENT && f->due.by_command;

        *whom = missing ? missing->name : first ? first->name : "";
        if (missing)
                return missing->busy ? LOCK_WHY_BUSY : LOCK_WHY_FULL_SILENT;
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
        return f->probed_us < s->tight_us + SETTLE_US && LOCK_RULE(SETTLE) ? LOCK_WHY_FULL : LOCK_WHY_NOTHING;
}

static void free_space(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;
        bool use_standby;

        if (!j->rescue || s->rescue_us == 0)
                s->rescue_us = f->now_us;
        use_standby = !lock_serves_alone(f) && f->now_us < s->rescue_us + STANDBY_US;
        if (!j->rescue || (use_standby && !f->standby && !j->standby)) {
                lock_write_journal(s, f, a, j->phase, j->outcome);
                a->journal.rescue = true;
                a->journal.standby |= use_standby && !f->standby;
        } else if (use_standby && !f->standby)
                *a = (struct lock_action){ .what = LOCK_STANDBY_ON };
        else if (use_standby && f->address)
                wait_for(f, a, LOCK_WHY_STANDBY, "");
        else
                lock_act(f, a, LOCK_FREE_SPACE);
}

/* Ends the rescue. The standby remains if the step that the alarm interrupted needs it. */
static void end_rescue(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;
        bool needed = j->phase >= LOCK_READY && j->phase <= LOCK_HALTED &&
                      lock_due_stops(&j->due) >= LOCK_STOPS_APISERVER;

        if (j->standby && f->standby && !needed) {
                *a = (struct lock_action){ .what = LOCK_STANDBY_OFF };
                return;
        }
        lock_write_journal(s, f, a, j->phase, j->outcome);
        a->journal.rescue = false;
        a->journal.standby &= needed;
}

bool lock_rescue(struct lock_state *s, const struct lock_facts *f, struct lock_action *a) {
        const struct lock_journal *j = &s->journal;
        const char *whom;
        enum lock_why why;

        track_low_space(s, f);
        if (j->phase == LOCK_UNRECOGNIZED || (!f->full && !j->rescue) || !LOCK_RULE(RESCUE))
                return false;
        /* This member may still be defragmenting, but rule 7 still applies to a component that is down. */
        if (f->read == LOCK_RECORD_UNREAD) {
                wait_for(f, a, LOCK_WHY_ETCD, "");
                return j->rescue && (j->phase < LOCK_BEGUN || j->phase > LOCK_HALTED);
        }
        s->phase_us = f->now_us; /* nothing can be verified meanwhile, so restart the timeout */
        s->steady_us = 0;
        why = blocking_reason(s, f, &whom);
        if (f->full && why == LOCK_WHY_NOTHING && first_without_room(f))
                free_space(s, f, a);
        else if (j->rescue)
                end_rescue(s, f, a);
        else if (why == LOCK_WHY_NOTHING)
                lock_act(f, a, LOCK_DISARM_ALARM);
        else
                wait_for(f, a, why, whom);
        return true;
}
