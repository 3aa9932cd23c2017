/* What a master decided is done to the world, or fails there. */
#include "tests/sim/turn_world.h"

#include <string.h>

static enum lock_result keep(struct ts_world *w, unsigned n, const struct lock_action *a) {
        struct ts_node *d = &w->nodes[n];

        if (w->now_us < d->full_us)
                return LOCK_ERROR;
        ts_judge_keep(w, n, &a->journal);
        if (a->journal.phase <= LOCK_ASKING)
                d->ended = false;
        for (unsigned c = 0; c < w->n_changes && a->journal.phase >= LOCK_ENDING; c++)
                d->parts[c].failed = false;
        if (a->journal.phase != d->disk.phase)
                ts_tell(w, n, "journal: %s, %s %s", lock_phase_word(a->journal.phase),
                        lock_step_word(a->journal.due.step), a->journal.due.change);
        d->old_disk = ts_random(w, 16) ? d->old_disk : d->disk;
        d->disk = a->journal;
        return LOCK_OK;
}

void ts_written(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (!d->decided || d->action.what != LOCK_WRITE_JOURNAL)
                return;
        ts_judge_keep(w, n, &d->action.journal);
        d->disk = d->action.journal;
}

static bool put_now(struct ts_world *w, unsigned n, const struct lock_record *r, uint64_t revision) {
        if (!ts_quorum(w) || w->alarm_us || revision != w->revision)
                return false;
        ts_judge_put(w, n, r);
        if (strcmp(r->node, w->record.node) != 0)
                ts_tell(w, n, "turn %u: \"%s\" %s", (unsigned)r->number, r->node, r->step);
        if (r->id != w->record.id || !*r->node) {
                memmove(&w->past[1], &w->past[0], sizeof w->past - sizeof w->past[0]);
                w->past[0] = w->record;
        }
        for (unsigned m = 0; m < w->n && *r->node && r->id != w->record.id; m++)
                w->nodes[m].saw &= ~(1U << n);
        w->record = *r;
        w->revision++;
        w->written_us = w->now_us;
        return true;
}

void ts_put_late(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        d->late.at_us = TS_NEVER;
        put_now(w, n, &d->late.record, d->late.revision);
}

static enum lock_result put(struct ts_world *w, unsigned n, const struct lock_action *a) {
        struct ts_node *d = &w->nodes[n];

        if (!ts_reaches_etcd(w, n))
                return LOCK_IN_DOUBT;
        if (!w->unsure || ts_random(w, 8))
                return put_now(w, n, &a->record, a->revision) ? LOCK_OK : LOCK_ERROR;
        w->count.unsure++;
        if (ts_random(w, 2))
                put_now(w, n, &a->record, a->revision);
        else {
                d->late.record = a->record;
                d->late.revision = a->revision;
                d->late.at_us = w->now_us + ts_random(w, TS_S(90));
        }
        return LOCK_IN_DOUBT;
}

static enum lock_result standby(struct ts_world *w, unsigned n, bool on) {
        struct ts_node *d = &w->nodes[n];

        if (!on && d->standby_person && !d->disk_back)
                ts_violated(w, TS_S4, n, "ends a standby that a person began");
        if (on && !w->quiet && ts_random(w, 12) == 0) /* no other node would take the address */
                return LOCK_ERROR;
        if (on && !d->standby)
                d->leaves_us = w->now_us + ts_random(w, TS_S(4));
        d->standby = on;
        return LOCK_OK;
}

static void run_command(struct ts_world *w, unsigned n, const struct lock_due *due, struct ts_part *p) {
        struct ts_node *d = &w->nodes[n];

        if (due->reboots) {
                w->count.reboots++;
                /* A machine that is slow to go down may look as if nothing was to come. */
                d->reboot_us = w->now_us + TS_S(1) + ts_random(w, ts_random(w, 2) ? TS_S(10) : TS_S(600));
                p->ending_us = w->now_us;
        } else if (due->step == LOCK_STEP_MAINTENANCE)
                p->ending_us = TS_NEVER;
        else {
                p->ending_us = w->now_us + TS_S(30) + ts_random(w, TS_S(2400));
                ts_start(w, n, due->step);
        }
}

static enum lock_result act(struct ts_world *w, unsigned n, const struct lock_action *a) {
        struct ts_node *d = &w->nodes[n];
        const struct lock_due *due = &d->lock_state.journal.due;
        struct ts_part *p = ts_part_of(w, n, due);
        bool back = a->what == LOCK_ROLL_BACK;

        if (w->now_us - d->boot_us >= a->until_us || !p)
                return LOCK_ERROR;
        if (!w->quiet && ts_random(w, 50) == 0) {
                p->failed = true;
                return LOCK_OK;
        }
        p->failed = false;
        ts_judge_stop(w, n, due, back);
        ts_tell(w, n, "%s %s", back ? "TAKES BACK" : "ACTS:", due->change);
        p->applied = !back;
        p->acted |= !back;
        w->count.backs += back;
        if (!back && lock_step_stops(due->step) == LOCK_STOPS_MACHINE)
                run_command(w, n, due, p);
        else if (due->step == LOCK_STEP_DEFRAGMENT)
                ts_defragment(w, n);
        else
                ts_start(w, n, due->step);
        return LOCK_OK;
}

static enum lock_result perform(struct ts_world *w, unsigned n, const struct lock_action *a) {
        switch (a->what) {
        case LOCK_WRITE_JOURNAL:
                return keep(w, n, a);
        case LOCK_PUT:
                return put(w, n, a);
        case LOCK_STANDBY_ON:
                return standby(w, n, true);
        case LOCK_STANDBY_OFF:
                return standby(w, n, false);
        case LOCK_ACT:
        case LOCK_ROLL_BACK:
                return act(w, n, a);
        case LOCK_FREE_SPACE:
                return ts_make_room(w, n);
        case LOCK_DISARM_ALARM:
                return ts_end_alarm(w, n);
        case LOCK_WAIT:
        case LOCK_PROBE:
                break;
        }
        return LOCK_OK;
}

void ts_perform(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];
        enum lock_result r = perform(w, n, &d->action);

        d->decided = false;
        lock_answer(&d->lock_state, &d->action, r, w->now_us - d->boot_us);
        d->at_us = w->now_us + (r == LOCK_OK ? !w->exact : TS_S(5));
}
