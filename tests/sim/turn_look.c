/* What a master sees when it looks: the moment at which the look begins, told when it is over. */
#include "tests/sim/turn_world.h"

#include <string.h>

static void masters(const struct ts_world *w, unsigned self, struct lock_facts *f) {
        for (unsigned n = 0; n < w->n; n++) {
                const struct ts_node *d = &w->nodes[n];
                struct lock_master *m = &f->masters[f->n_masters];

                if (!w->listed[n])
                        continue;
                f->n_masters++;
                memcpy(m->name, ts_name(n), sizeof "master-0");
                m->self = n == self;
                m->voter = !w->external;
                m->in_sync = ts_in_step(w, n);
                m->answers = ts_answers(w, n);
                m->reachable = ts_on(w, n) && (m->self || w->now_us >= d->unheard_us);
                m->busy = !m->self && m->reachable && lock_busy(&d->disk);
        }
}

static struct lock_due next_due(const struct ts_world *w, unsigned n) {
        for (unsigned c = 0; c < w->n_changes; c++) {
                const struct ts_part *p = &w->nodes[n].parts[c];
                struct lock_due due = w->changes[c].due;

                due.again = p->again;
                if (w->changes[c].on && !w->changes[c].withdrawn && p->wanted && !p->applied)
                        return due;
        }
        return (struct lock_due){ 0 };
}

bool ts_serves(const struct ts_world *w, unsigned n, enum lock_step step) {
        switch (lock_step_stops(step)) {
        case LOCK_STOPS_NOTHING:
        case LOCK_STOPS_CONTROLLERS:
                return ts_on(w, n) && w->now_us >= w->nodes[n].control_us;
        case LOCK_STOPS_APISERVER:
                return ts_answers(w, n);
        case LOCK_STOPS_ETCD:
        case LOCK_STOPS_MACHINE:
                break;
        }
        return ts_well(w, n);
}

static enum lock_check proof_of(const struct ts_world *w, unsigned n, struct ts_part *p, bool back) {
        const struct lock_due *due = &w->nodes[n].lock_state.journal.due;
        const struct ts_change *c = ts_change_of(w, due);

        if (ts_serves(w, n, due->step) &&
            (due->step != LOCK_STEP_FILES || !p->applied || c->truth == TS_GOOD))
                return LOCK_CHECK_PASSED;
        if (back)
                return w->nodes[n].back_fails ? LOCK_CHECK_FAILED : LOCK_CHECK_PENDING;
        /* Whose machine is off or without a quorum proves nothing. */
        if ((!ts_quorum(w) && due->step != LOCK_STEP_ETCD) || p->foreign || !p->applied || p->spared ||
            c->truth == TS_GOOD || c->truth == TS_HANGS)
                return LOCK_CHECK_PENDING;
        return c->truth == TS_DIES_LATER && w->now_us < w->nodes[n].api_end_us ? LOCK_CHECK_PENDING
                                                                               : LOCK_CHECK_FAILED;
}

static void step(struct ts_world *w, unsigned n, struct lock_facts *f) {
        const struct lock_journal *j = &w->nodes[n].lock_state.journal;
        struct ts_part *p = ts_part_of(w, n, &j->due);
        bool back = j->phase == LOCK_ROLLING_BACK || j->phase == LOCK_HALTED;

        if (!p)
                return;
        f->step.drift = p->foreign;
        f->step.settle = p->settle;
        f->step.check = proof_of(w, n, p, back);
        if (p->failed)
                f->step.effect = LOCK_FAILED;
        else if (back)
                f->step.effect = p->applied ? LOCK_NOT_DONE : LOCK_DONE;
        else if (!p->applied)
                f->step.effect = LOCK_NOT_DONE;
        else
                f->step.effect = w->now_us < p->ending_us && !w->nodes[n].ended ? LOCK_RUNNING : LOCK_DONE;
}

void ts_look(struct ts_world *w, unsigned n, uint64_t took_us, struct lock_facts *f) {
        struct ts_node *d = &w->nodes[n];

        *f = (struct lock_facts){ .probed_us = w->now_us - d->boot_us };
        f->now_us = f->probed_us + took_us;
        f->wall_s = n == 0 ? 0 : (int64_t)n * 315360000; /* 1970, ten years ahead, and so on */
        f->random = w->exact ? w->revision * TS_NODES + n + 1 : ts_random(w, UINT64_MAX) | 1;
        memcpy(f->node, ts_name(n), sizeof "master-0");
        memcpy(f->boot,
               &(char[4]){ (char)('0' + d->boot / 100 % 10), (char)('0' + d->boot / 10 % 10),
                           (char)('0' + d->boot % 10) },
               4);
        masters(w, n, f);
        if (ts_reaches_etcd(w, n)) {
                bool stale = w->now_us < d->stale_us && w->past[0].number != 0;

                f->read = LOCK_RECORD_READ;
                f->record = stale ? w->past[0] : w->record;
                f->revision = w->revision - stale;
                for (unsigned m = 0; m < w->n; m++)
                        d->saw |= (unsigned)(strcmp(f->record.node, ts_name(m)) == 0) << m;
        }
        f->due = next_due(w, n);
        f->lease = true;
        f->paused = w->paused;
        f->healthy = ts_well(w, n);
        f->standby = d->standby;
        f->address = ts_address(w) == (int)n;
        f->ended = d->ended;
        step(w, n, f);
        ts_look_space(w, n, f);
}
