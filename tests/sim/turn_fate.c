/* Faults, and what comes up meanwhile. */
#include "tests/sim/turn_world.h"

#include <string.h>

#define MINUTE TS_S(60)
#define HOUR   TS_S(3600)

static void kill_process(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (ts_random(w, 2))
                ts_written(w, n);
        ts_restart(w, n);
        d->at_us = w->now_us + ts_random(w, 2 * MINUTE);
        w->count.kills++;
}

static void cut_power(struct ts_world *w, unsigned n) {
        ts_off(w, n, 20 * TS_S(1) + ts_random(w, ts_random(w, 4) ? 10 * MINUTE : 5 * HOUR), true);
        w->count.power++;
        ts_tell(w, n, "loses power");
}

static void freeze(struct ts_world *w, unsigned n) {
        /* Often just as long as others wait before they take the turn over. */
        w->nodes[n].at_us +=
                ts_random(w, 2) ? ts_random(w, 40 * MINUTE) : 9 * MINUTE + ts_random(w, 3 * MINUTE);
        w->nodes[n].unheard_us = ts_random(w, 2) ? w->nodes[n].at_us : 0;
        w->count.frozen++;
        ts_tell(w, n, "is frozen");
}

/* At most a minority: what a cluster without a majority waits for is no question of the turn. */
void ts_die(struct ts_world *w, unsigned n) {
        unsigned gone = 1, all = 0;

        for (unsigned m = 0; m < w->n; m++) {
                all += w->listed[m];
                gone += w->listed[m] && w->nodes[m].gone;
        }
        if (gone > (all - 1) / 2)
                return;
        ts_off(w, n, 0, true);
        w->nodes[n].gone = true;
        w->nodes[n].at_us = TS_NEVER;
        w->count.dead++;
        ts_tell(w, n, "dies");
}

static void fill_disk(struct ts_world *w, unsigned n) {
        w->nodes[n].full_us = w->now_us + ts_random(w, HOUR);
        w->count.full++;
}

static void unsure(struct ts_world *w, unsigned n) {
        (void)n;
        w->unsure = !w->unsure;
}

static void read_stale(struct ts_world *w, unsigned n) {
        w->nodes[n].stale_us = w->now_us + ts_random(w, 20 * MINUTE);
        w->count.stale++;
}

static void lose_quorum(struct ts_world *w, unsigned n) {
        (void)n;
        w->outage_us = w->now_us + ts_random(w, ts_random(w, 3) ? 5 * MINUTE : 3 * HOUR);
        w->count.no_quorum++;
        ts_tell(w, n, "no quorum");
}

static void set_etcd_back(struct ts_world *w, unsigned n) {
        unsigned k = (unsigned)ts_random(w, TS_PAST);

        /* To stop etcd everywhere, restore it and start it again takes a person some minutes. */
        w->outage_us = w->now_us + 5 * MINUTE;
        w->record = w->past[k];
        /* What came after that snapshot has never been: nobody restores from it later. */
        memmove(&w->past[0], &w->past[k], (TS_PAST - k) * sizeof w->past[0]);
        w->revision += 1000;
        w->set_back = true;
        w->count.etcd_back++;
        ts_tell(w, n, "etcd is set back: turn %u is \"%s\"", (unsigned)w->record.number, w->record.node);
}

static void set_disk_back(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        ts_off(w, n, 5 * MINUTE, true);
        d->disk = d->old_disk;
        d->disk_back = true;
        w->count.disk_back++;
        ts_tell(w, n, "disk is set back: the journal says \"%s\"", lock_phase_word(d->disk.phase));
}

static void end_api(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (!ts_answers(w, n))
                return;
        d->fault_api_us = w->now_us;
        ts_start(w, n, LOCK_STEP_APISERVER);
        w->count.api_faults++;
}

static void end_member(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (!ts_member_runs(w, n) || d->etcd_us == TS_NEVER)
                return;
        d->fault_api_us = d->fault_etcd_us = w->now_us;
        d->etcd_us = w->now_us + ts_random(w, 20 * MINUTE);
        w->count.api_faults++;
}

static void slow_down(struct ts_world *w, unsigned n) {
        w->nodes[n].slow_us = w->now_us + ts_random(w, HOUR);
        w->count.slow++;
}

static void fail_back(struct ts_world *w, unsigned n) {
        w->nodes[n].back_fails = lock_busy(&w->nodes[n].disk);
}

/* Somebody moves the manifest away, or edits it, while a step is under way. */
static void change_files(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];
        struct ts_part *p = ts_part_of(w, n, &d->disk.due);

        if (!p || !p->applied || !lock_busy(&d->disk) || lock_step_stops(d->disk.due.step) > LOCK_STOPS_ETCD)
                return;
        p->foreign = true;
        d->fault_api_us = w->now_us;
        ts_start(w, n, LOCK_STEP_APISERVER);
        w->count.foreign++;
        ts_tell(w, n, "somebody changes its files");
}

/* `kubeadm certs renew` and a restart by hand: the step is not due any more. */
static void do_by_hand(struct ts_world *w, unsigned n) {
        unsigned c = (unsigned)ts_random(w, w->n_changes);

        if (!w->changes[c].on || w->changes[c].truth != TS_GOOD || w->changes[c].due.by_command ||
            !ts_on(w, n))
                return;
        w->nodes[n].parts[c].applied = true;
        w->nodes[n].fault_api_us = w->now_us;
        if (lock_step_stops(w->changes[c].due.step) == LOCK_STOPS_ETCD && ts_member_runs(w, n))
                w->nodes[n].fault_etcd_us = w->now_us;
        ts_start(w, n, w->changes[c].due.step);
        w->count.by_hand++;
        ts_tell(w, n, "somebody does %s", w->changes[c].due.change);
}

static void undo(struct ts_world *w, unsigned n) {
        struct ts_change *c = &w->changes[ts_random(w, w->n_changes)];

        if (!c->on || c->withdrawn || c->truth != TS_GOOD)
                return;
        c->withdrawn = true;
        c->withdrawn_us = w->now_us;
        w->count.undone++;
        ts_tell(w, n, "%s is not wanted any more", c->due.change);
}

static void change_members(struct ts_world *w, unsigned n) {
        unsigned m = w->n;

        w->count.members++;
        if (w->nodes[n].gone && w->listed[n]) {
                w->listed[n] = false;
                ts_tell(w, n, "is removed");
        } else if (m < TS_NODES && !w->external) {
                w->n++;
                w->listed[m] = true;
                w->nodes[m] = (struct ts_node){ .api_end_us = TS_NEVER, .reboot_us = TS_NEVER };
                w->nodes[m].late.at_us = TS_NEVER;
                ts_boot(w, m);
                ts_tell(w, m, "is added");
        }
}

static void take_old_program(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (d->disk.phase == LOCK_IDLE || !ts_on(w, n))
                return;
        d->unrecognized = true;
        ts_restart(w, n);
        w->count.old_program++;
        ts_tell(w, n, "has an old program");
}

static void pause_upkeep(struct ts_world *w, unsigned n) {
        (void)n;
        w->paused = !w->paused;
        w->count.paused++;
}

static void stand_by(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        /* In the middle of a step it would end with that. */
        if (!d->standby && ts_on(w, n) && d->disk.phase == LOCK_IDLE && !d->disk.rescue) {
                d->standby = d->standby_person = true;
                d->leaves_us = w->now_us + TS_S(3);
        }
}

/* Rare ones come once in the table, the usual ones more often. */
void ts_fate(struct ts_world *w) {
        static void (*const faults[])(struct ts_world *, unsigned) = {
                kill_process, cut_power,   freeze,        ts_die,        fill_disk,         unsure,
                read_stale,   lose_quorum, set_etcd_back, set_disk_back, end_api,           end_member,
                slow_down,    fail_back,   change_files,  do_by_hand,    change_members,    take_old_program,
                pause_upkeep, stand_by,    undo,          ts_fill_etcd,  ts_fill_etcd_disk,
        };
        unsigned kind = (unsigned)ts_random(w, sizeof faults / sizeof faults[0]);
        unsigned n = (unsigned)ts_random(w, w->n);

        if (w->kinds >> kind & 1 && w->listed[n] && !w->nodes[n].gone)
                faults[kind](w, n);
        else if (w->kinds >> kind & 1 && faults[kind] == change_members)
                change_members(w, n);
}

void ts_fate_aimed(struct ts_world *w, unsigned n) {
        const struct lock_action *a = &w->nodes[n].action;

        if (a->what == LOCK_FREE_SPACE && !w->quiet && ts_random(w, 2))
                ts_fill_aimed(w, n);
        if (w->quiet || !(w->kinds & 1) || ts_random(w, 8))
                return;
        if (a->what == LOCK_WRITE_JOURNAL && a->journal.phase == LOCK_READY)
                undo(w, n);
        else if (a->what != LOCK_ACT)
                return;
        w->nodes[n].at_us += TS_S(17);
        for (unsigned m = 0; m < w->n && a->what == LOCK_ACT; m++)
                if (m != n && w->listed[m])
                        end_api(w, m);
        w->count.aimed++;
}

void ts_calm(struct ts_world *w) {
        w->quiet = true;
        w->unsure = false;
        w->outage_us = 0;
        for (unsigned n = 0; n < w->n; n++) {
                struct ts_node *d = &w->nodes[n];

                d->unheard_us = d->full_us = d->stale_us = d->slow_us = 0;
                for (unsigned c = 0; c < w->n_changes; c++)
                        d->parts[c].failed = false;
        }
        ts_tell(w, 0, "the faults stop");
}
