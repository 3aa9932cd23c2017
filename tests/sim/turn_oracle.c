/* The claims, judged by what is true, not by what a master believes. */
#include "agent/lifecycle/maintenance/lock_rules.h"
#include "tests/sim/turn_world.h"

#include <string.h>

/* What a look may have seen before a fault changed it (rule 6). */
#define WINDOW_US TS_S(16)

void ts_violated(struct ts_world *w, enum ts_claim claim, unsigned n, const char *what) {
        static const char *const names[] = {
#define X(name, text) #name,
                TS_CLAIMS(X)
#undef X
        };

        w->violations[claim]++;
        ts_tell(w, n, "VIOLATES %s: %s", names[claim], what);
}

static bool lately(const struct ts_world *w, uint64_t fault_us) {
        return fault_us != 0 && w->now_us < fault_us + WINDOW_US;
}

/* Now, or before a fault that no look could have seen; whether etcd has a quorum is another question. */
static bool answered(const struct ts_world *w, unsigned n) {
        const struct ts_node *d = &w->nodes[n];

        return (ts_on(w, n) && w->now_us >= d->api_us &&
                (w->now_us < d->api_end_us || lately(w, d->api_end_us))) ||
               lately(w, d->fault_api_us);
}

static bool was_in_step(const struct ts_world *w, unsigned n) {
        return ts_member_runs(w, n) || lately(w, w->nodes[n].fault_etcd_us);
}

static void judge_rest(struct ts_world *w, unsigned n, const struct lock_due *due) {
        unsigned listed = 0, on = 0, answer = 0, in_sync = 0, voters = ts_voters(w);

        for (unsigned m = 0; m < w->n; m++)
                if (w->listed[m]) {
                        listed++;
                        on += m != n && (ts_on(w, m) || answered(w, m) || was_in_step(w, m));
                        answer += m != n && answered(w, m);
                        in_sync += m != n && !w->external && was_in_step(w, m);
                }
        if (listed == 1) {
                if (!due->by_command && !due->last_week)
                        ts_violated(w, TS_S1, n, "the only master stops unasked");
                return;
        }
        if (lock_step_stops(due->step) == LOCK_STOPS_MACHINE && listed > 2 && on <= listed / 2)
                ts_violated(w, TS_S6, n, "the rest is no majority for the address");
        if (answer == 0 && ts_answers(w, n))
                ts_violated(w, TS_S1, n, "the last API server stops");
        if (lock_step_stops(due->step) < LOCK_STOPS_ETCD || w->external || !ts_in_step(w, n))
                return;
        if (voters <= 2 ? !due->by_command : in_sync <= voters / 2)
                ts_violated(w, TS_S1, n, "the rest of etcd is no majority");
}

/* A master whose journal was lost with its disk has ended its step when all has run there for a while. */
static bool is_open(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        if (d->open && !lock_busy(&d->disk) && d->reboot_us == TS_NEVER && ts_well(w, n) &&
            w->now_us >= d->api_us + TS_S(100))
                d->open = false;
        return d->open && !d->taken_over && w->listed[n];
}

/* etcd was set back, and so was the disk of a master: that one takes a turn as if nothing had been, and hides
 * from the others what was. */
static bool forgotten(const struct ts_world *w) {
        bool disk = false;

        for (unsigned n = 0; n < w->n; n++)
                disk |= w->nodes[n].disk_back;
        return w->set_back && disk;
}

/* etcd was set back, and a master that was off when m took its turn did the same as that one. */
static bool unseen(const struct ts_world *w, unsigned m) {
        bool found = false;

        for (unsigned n = 0; n < w->n; n++)
                found |= n != m && w->listed[n] && !(w->nodes[n].saw >> m & 1);
        return w->set_back && found;
}

static void judge_others(struct ts_world *w, unsigned n, const struct lock_due *due) {
        /* What needs no turn may begin on several at once; but not after it was told. */
        if (lock_step_stops(due->step) == LOCK_STOPS_NOTHING &&
            (!lock_record_failure(&w->record, due->change) || lately(w, w->written_us) || !ts_quorum(w)))
                return;
        for (unsigned m = 0; m < w->n; m++)
                if (m != n && !due->again && ts_part_of(w, m, due)->showed && !w->nodes[m].taken_over &&
                    !forgotten(w) && !(w->set_back && strcmp(w->nodes[m].disk.due.change, due->change) != 0))
                        ts_violated(w, TS_S4, n, "begins what failed on another");
}

void ts_judge_stop(struct ts_world *w, unsigned n, const struct lock_due *due, bool back) {
        enum lock_stops stops = lock_step_stops(due->step);
        struct ts_part *p = ts_part_of(w, n, due);

        if (back && p->foreign)
                ts_violated(w, TS_S4, n, "puts back what somebody else changed");
        if (!back)
                judge_others(w, n, due);
        if (!back && ts_change_of(w, due)->withdrawn && !lately(w, ts_change_of(w, due)->withdrawn_us))
                ts_violated(w, TS_S4, n, "does what a person took back");
        /* What is down is not stopped by taking it back. */
        if (stops == LOCK_STOPS_NOTHING || (back && !ts_answers(w, n)))
                return;
        if (w->quiet && ++p->stops > 2)
                ts_violated(w, TS_L3, n, "stops a third time");
        for (unsigned m = 0; m < w->n; m++)
                if (m != n && is_open(w, m) && !forgotten(w) && !unseen(w, m))
                        ts_violated(w, TS_S2, n, "another master is in the middle of a step");
        w->nodes[n].open = true;
        w->nodes[n].taken_over = false;
        w->count.stops++;
        if (stops < LOCK_STOPS_APISERVER)
                return;
        judge_rest(w, n, due);
        if (w->n > 1 && ts_voters(w) != 1 && ts_address(w) == (int)n && ts_answers(w, n))
                ts_violated(w, TS_S6, n, "stops where the address is");
}

void ts_judge_put(struct ts_world *w, unsigned n, const struct lock_record *next) {
        const struct lock_record *r = &w->record;

        if (!*next->node && *r->node && next->id == r->id && ts_well(w, n) &&
            w->nodes[n].reboot_us == TS_NEVER)
                w->nodes[n].open = false;
        for (unsigned m = 0; m < w->n; m++) {
                if (m == n || strcmp(r->node, ts_name(m)) != 0 || strcmp(next->node, ts_name(m)) == 0)
                        continue;
                w->count.taken_over++;
                if (!w->listed[m] ||
                    (!r->held && r->stops < LOCK_STOPS_ETCD && w->now_us >= w->written_us + TS_S(600)))
                        w->nodes[m].taken_over = true;
        }
}

/* After a brief verification, a crash is left to the rollout's observation, and so to claim S8. */
static bool is_harmed(const struct ts_part *p) {
        return p->applied && !p->spared && p->settle != LOCK_SETTLE_BRIEF;
}

/* Returns true if that crash came between the last probe and the write of the journal. */
static bool crashed_after_brief(const struct ts_world *w, const struct ts_node *d, const struct ts_part *p) {
        return p && p->settle == LOCK_SETTLE_BRIEF && w->now_us >= d->api_end_us &&
               w->now_us < d->api_end_us + TS_S(90);
}

void ts_judge_keep(struct ts_world *w, unsigned n, const struct lock_journal *next) {
        struct ts_node *d = &w->nodes[n];
        /* The disk may take a minute to write what was true when it was decided. */
        bool faulty = d->fault_api_us != 0 && w->now_us < d->fault_api_us + TS_S(90);

        if (next->phase != d->disk.phase && next->phase == LOCK_HALTED)
                w->count.held++;
        if (next->phase != LOCK_ENDING || d->disk.phase < LOCK_VERIFYING || d->disk.phase > LOCK_HALTED)
                return;
        for (unsigned c = 0; c < w->n_changes && next->outcome == LOCK_UNKNOWN; c++)
                d->parts[c].stops = 0; /* tried again later */
        w->count.failures += next->outcome == LOCK_FAILED_HERE;
        if (next->outcome == LOCK_VERIFIED && ts_change_of(w, &next->due)->truth != TS_GOOD &&
            is_harmed(ts_part_of(w, n, &next->due)))
                ts_violated(w, TS_S4, n, "calls proven what does harm");
        faulty |= crashed_after_brief(w, d, ts_part_of(w, n, &next->due));
        /* A reboot that is still to come, or a component that is down without a fault: it has not ended. */
        if (d->reboot_us == TS_NEVER && (ts_serves(w, n, next->due.step) || faulty || !ts_quorum(w)))
                d->open = false;
}
