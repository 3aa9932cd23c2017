/* The person who comes when the faults have stopped, and does what the masters say that they wait for. */
#include "agent/lifecycle/maintenance/lock_rules.h"
#include "tests/sim/turn_world.h"

#include <stdlib.h>
#include <string.h>

static unsigned named(const struct lock_action *a, unsigned self) {
        return strncmp(a->whom, "master-", 7) == 0 ? (unsigned)atoi(a->whom + 7) : self;
}

static void withdraw(struct ts_world *w, const struct lock_due *due) {
        for (unsigned c = 0; c < w->n_changes; c++)
                if (strcmp(w->changes[c].due.change, due->change) == 0 && w->changes[c].truth != TS_GOOD) {
                        w->changes[c].withdrawn = true;
                        for (unsigned n = 0; n < w->n; n++)
                                w->nodes[n].parts[c].applied = false;
                }
}

/* All is put in order on this machine, and it is said there that maintenance is over. */
static void repair(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        d->back_fails = false;
        for (unsigned c = 0; c < w->n_changes; c++) {
                d->parts[c].foreign = false;
                if (d->parts[c].applied) /* perhaps of a step that the journal has lost */
                        withdraw(w, &w->changes[c].due);
        }
        if (!ts_well(w, n))
                ts_start(w, n, LOCK_STEP_COMMAND);
        d->ended = (d->disk.phase >= LOCK_BEGUN && d->disk.phase <= LOCK_HALTED) || w->record.held;
}

static void start(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (!d->gone)
                return;
        d->gone = false;
        d->off = true;
        d->on_us = d->at_us = w->now_us;
        ts_start(w, n, LOCK_STEP_COMMAND);
}

/* Starts the dead one, or takes its turn away for ever. */
static void decide_on_dead(struct ts_world *w, unsigned n) {
        uint64_t seen = 0;

        for (unsigned m = 0; m < w->n; m++)
                if (ts_on(w, m) && w->nodes[m].disk.seen > seen)
                        seen = w->nodes[m].disk.seen;
        if (ts_random(w, 2) && lock_record_clear(&w->record, ts_name(n), seen) == 0) {
                w->revision++;
                w->nodes[n].taken_over = true;
                ts_tell(w, n, "its turn is taken away");
        } else
                start(w, n);
}

static void again(struct ts_world *w, unsigned n, const struct lock_due *due) {
        struct ts_part *p = ts_part_of(w, n, due);

        withdraw(w, due);
        if (p)
                p->again = true;
}

static void act(struct ts_world *w, unsigned n, const struct lock_action *a) {
        unsigned whom = named(a, n);
        struct ts_node *d = &w->nodes[n];

        w->count.person++;
        switch (a->why) {
        case LOCK_WHY_UNRECOGNIZED:
                d->unrecognized = false;
                ts_restart(w, n);
                return;
        case LOCK_WHY_DEAD:
                decide_on_dead(w, whom);
                return;
        case LOCK_WHY_HALTED:
                if (w->nodes[whom].gone)
                        decide_on_dead(w, whom);
                else
                        repair(w, whom);
                return;
        case LOCK_WHY_LOST:
        case LOCK_WHY_AGENTS:
                start(w, whom);
                return;
        case LOCK_WHY_ETCD:
                if (d->disk.phase == LOCK_ROLLING_BACK)
                        ts_violated(w, TS_L3, n, "waits for the etcd that its own step broke");
                for (unsigned m = 0; m < w->n; m++)
                        if (w->listed[m] && !ts_member_runs(w, m)) {
                                start(w, m);
                                repair(w, m);
                        }
                return;
        case LOCK_WHY_APISERVER:
        case LOCK_WHY_VOTERS:
        case LOCK_WHY_STUCK:
                start(w, whom);
                if (!ts_well(w, whom))
                        repair(w, whom);
                return;
        case LOCK_WHY_COMMAND:
                for (unsigned c = 0; c < w->n_changes; c++)
                        w->changes[c].due.by_command = true;
                return;
        case LOCK_WHY_DISK:
                d->no_disk_us = 0;
                return;
        case LOCK_WHY_FULL_DATA:
                w->live = false;
                return;
        case LOCK_WHY_FULL_SILENT:
                if (w->nodes[whom].gone && ts_random(w, 2)) {
                        w->force = true;
                        return;
                }
                start(w, whom);
                repair(w, whom);
                return;
        case LOCK_WHY_PAUSED:
                w->paused = false;
                return;
        case LOCK_WHY_FAILED:
                withdraw(w, &(struct lock_due){ 0 });
                for (unsigned c = 0; c < w->n_changes; c++)
                        if (lock_record_failure(&w->record, w->changes[c].due.change))
                                withdraw(w, &w->changes[c].due);
                return;
        case LOCK_WHY_RUNNING:
        case LOCK_WHY_REBOOT:
                d->ended = true;
                return;
        case LOCK_WHY_UNVERIFIED:
                if (d->disk.phase == LOCK_LATER && ts_well(w, n))
                        again(w, n, &d->disk.due);
                else
                        repair(w, n);
                return;
        case LOCK_WHY_DRIFT:
                repair(w, n);
                return;
        default:
                return;
        }
}

bool ts_person(struct ts_world *w) {
        bool found = false;

        /* Where nothing is due nobody says so, but a cluster without a quorum is seen at once. */
        for (unsigned n = 0; n < w->n && !w->external && !ts_quorum(w); n++)
                if (w->listed[n] && !ts_member_runs(w, n)) {
                        start(w, n);
                        repair(w, n);
                }
        for (unsigned n = 0; n < w->n; n++) {
                const struct ts_node *d = &w->nodes[n];
                struct lock_action a = d->wait;
                char text[400];

                if (!w->listed[n] || !ts_on(w, n) || !lock_why_needs_operator(a.why))
                        continue;
                lock_why_text(&a, text, sizeof text);
                ts_tell(w, n, "a person reads: %s", text);
                found = true;
                act(w, n, &a);
        }
        return found;
}
