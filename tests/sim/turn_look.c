/* What a master sees when it looks: the moment at which the look begins, told when it is over. */
#include "tests/sim/turn_world.h"

#include <string.h>

static void masters(const struct ts_world *w, unsigned self, struct turn_facts *f) {
        for (unsigned n = 0; n < w->n; n++) {
                const struct ts_node *d = &w->nodes[n];
                struct turn_master *m = &f->masters[f->n_masters];

                if (!w->listed[n])
                        continue;
                f->n_masters++;
                memcpy(m->name, ts_name(n), sizeof "master-0");
                m->self = n == self;
                m->voter = !w->external;
                m->in_step = ts_in_step(w, n);
                m->answers = ts_answers(w, n);
                m->heard = ts_on(w, n) && (m->self || w->now_us >= d->unheard_us);
                m->busy = m->heard && turn_busy(&d->disk);
        }
}

static struct turn_due next_due(const struct ts_world *w, unsigned n) {
        for (unsigned c = 0; c < w->n_changes; c++) {
                const struct ts_part *p = &w->nodes[n].parts[c];
                struct turn_due due = w->changes[c].due;

                due.again = p->again;
                if (w->changes[c].on && !w->changes[c].withdrawn && p->wanted && !p->applied)
                        return due;
        }
        return (struct turn_due){ 0 };
}

bool ts_serves(const struct ts_world *w, unsigned n, enum turn_step step) {
        switch (turn_step_stops(step)) {
        case TURN_STOPS_NOTHING:
        case TURN_STOPS_CONTROLLERS:
                return ts_on(w, n) && w->now_us >= w->nodes[n].control_us;
        case TURN_STOPS_APISERVER:
                return ts_answers(w, n);
        case TURN_STOPS_ETCD:
        case TURN_STOPS_MACHINE:
                break;
        }
        return ts_well(w, n);
}

static enum turn_proof proof_of(const struct ts_world *w, unsigned n, struct ts_part *p, bool back) {
        const struct turn_due *due = &w->nodes[n].turn.journal.due;
        const struct ts_change *c = ts_change_of(w, due);

        if (ts_serves(w, n, due->step) &&
            (due->step != TURN_STEP_FILES || !p->applied || c->truth == TS_GOOD))
                return TURN_IS_PROVEN;
        if (back)
                return w->nodes[n].back_fails ? TURN_IS_REFUTED : TURN_NO_PROOF;
        /* Whose machine is off or without a quorum proves nothing. */
        if ((!ts_quorum(w) && due->step != TURN_STEP_ETCD) || p->foreign || !p->applied ||
            c->truth == TS_GOOD || c->truth == TS_HANGS)
                return TURN_NO_PROOF;
        return c->truth == TS_DIES_LATER && w->now_us < w->nodes[n].api_end_us ? TURN_NO_PROOF
                                                                               : TURN_IS_REFUTED;
}

static void step(struct ts_world *w, unsigned n, struct turn_facts *f) {
        const struct turn_journal *j = &w->nodes[n].turn.journal;
        struct ts_part *p = ts_part_of(w, n, &j->due);
        bool back = j->phase == TURN_TAKING_BACK || j->phase == TURN_HELD;

        if (!p)
                return;
        f->foreign = p->foreign;
        f->proof = proof_of(w, n, p, back);
        if (p->failed)
                f->effect = TURN_FAILED;
        else if (back)
                f->effect = p->applied ? TURN_NOT_DONE : TURN_DONE;
        else if (!p->applied)
                f->effect = TURN_NOT_DONE;
        else
                f->effect = w->now_us < p->ending_us && !w->nodes[n].ended ? TURN_RUNNING : TURN_DONE;
}

void ts_look(struct ts_world *w, unsigned n, uint64_t took_us, struct turn_facts *f) {
        struct ts_node *d = &w->nodes[n];

        *f = (struct turn_facts){ .looked_us = w->now_us - d->boot_us };
        f->now_us = f->looked_us + took_us;
        f->wall_s = n == 0 ? 0 : (int64_t)n * 315360000; /* 1970, ten years ahead, and so on */
        f->random = w->exact ? w->revision * TS_NODES + n + 1 : ts_random(w, UINT64_MAX) | 1;
        memcpy(f->node, ts_name(n), sizeof "master-0");
        memcpy(f->boot,
               &(char[4]){ (char)('0' + d->boot / 100 % 10), (char)('0' + d->boot / 10 % 10),
                           (char)('0' + d->boot % 10) },
               4);
        masters(w, n, f);
        if (ts_quorum(w)) {
                bool stale = w->now_us < d->stale_us && w->past[0].number != 0;

                f->read = TURN_READ;
                f->record = stale ? w->past[0] : w->record;
                f->revision = w->revision - stale;
                for (unsigned m = 0; m < w->n; m++)
                        d->saw |= (unsigned)(strcmp(f->record.node, ts_name(m)) == 0) << m;
        }
        f->due = next_due(w, n);
        f->lease = true;
        f->paused = w->paused;
        f->well = ts_well(w, n);
        f->standby = d->standby;
        f->address = ts_address(w) == (int)n;
        f->ended = d->ended;
        step(w, n, f);
        ts_look_space(w, n, f);
}
