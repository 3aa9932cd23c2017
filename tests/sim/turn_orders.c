/* Each order in which three masters can take their steps towards one change, with faults at each place: a
 * search through all states. Two states are the same when nothing that a master or the oracle goes by
 * differs: times count from now. */
#include "tests/sim/turn_world.h"

#include <stdlib.h>
#include <string.h>

#define MOST_US TS_S(1800) /* what is longer ago, or further away, makes no difference */
enum { SLOTS = 1 << 23, DEPTH = 4000 };

struct search {
        uint64_t *seen, states, ends;
        unsigned violations[TS_N_CLAIMS];
        bool cut;            /* there was more than has place */
        uint8_t path[DEPTH]; /* of each depth: the master, and 8 times 1 + the fault */
        bool told;
};

static void mix(uint64_t *hash, uint64_t value) {
        *hash = (*hash ^ value) * UINT64_C(0x100000001b3);
        *hash ^= *hash >> 29;
}

static void mix_time(uint64_t *hash, uint64_t now, uint64_t at) {
        uint64_t from = at > now ? at - now : now - at;

        mix(hash, at == 0 || at == TS_NEVER ? at : (from > MOST_US ? MOST_US : from) * 2 + (at > now));
}

static void mix_journal(uint64_t *hash, const struct ts_world *w, const struct lock_journal *j) {
        mix(hash,
            j->phase | j->outcome << 4 | j->tries << 8 | (unsigned)j->standby << 12 | j->due.step << 16);
        mix(hash,
            (j->id == w->record.id) | (j->seen > w->record.number) << 1 | (j->seen < w->record.number) << 2);
        mix(hash, (uint64_t)atoi(j->boot));
}

static void mix_turn(uint64_t *hash, const struct ts_world *w, const struct ts_node *d) {
        uint64_t now = w->now_us - d->boot_us;
        const struct lock_state *t = &d->lock_state;

        mix_journal(hash, w, &t->journal);
        mix_time(hash, now, t->phase_us);
        mix_time(hash, now, t->confirmed_us);
        mix_time(hash, now, t->steady_us);
        mix_time(hash, now, t->proof_us);
        mix_time(hash, now, t->tried_us);
        mix_time(hash, now, t->watch_us);
        mix(hash, w->revision - t->watch_revision);
}

static void mix_node(uint64_t *hash, const struct ts_world *w, const struct ts_node *d) {
        const uint64_t times[] = { d->at_us,         d->on_us,      d->reboot_us,  d->api_us,
                                   d->etcd_us,       d->control_us, d->api_end_us, d->fault_api_us,
                                   d->fault_etcd_us, d->leaves_us };

        mix_turn(hash, w, d);
        mix_journal(hash, w, &d->disk);
        for (unsigned k = 0; k < sizeof times / sizeof times[0]; k++)
                mix_time(hash, w->now_us, times[k]);
        mix(hash, d->boot | (unsigned)d->decided << 8 | (unsigned)d->off << 9 | (unsigned)d->standby << 10 |
                          (unsigned)d->open << 11 | (unsigned)d->taken_over << 12 |
                          (unsigned)d->parts[0].applied << 13 | (unsigned)d->parts[0].acted << 14 |
                          (unsigned)d->parts[0].showed << 15 | d->parts[0].stops << 16);
        mix_time(hash, w->now_us, d->parts[0].ending_us);
        if (!d->decided)
                return;
        mix(hash, d->action.what);
        mix_journal(hash, w, &d->action.journal);
        mix(hash, (uint64_t)*d->action.record.node | (w->revision - d->action.revision) << 8);
        mix_time(hash, w->now_us - d->boot_us, d->action.until_us);
}

static uint64_t hash_of(const struct ts_world *w, unsigned faults) {
        uint64_t hash = UINT64_C(0xcbf29ce484222325);

        for (unsigned n = 0; n < w->n; n++)
                mix_node(&hash, w, &w->nodes[n]);
        for (const char *c = w->record.node; *c; c++)
                mix(&hash, (uint64_t)*c);
        mix(&hash,
            w->record.held | w->record.n_failures << 1 | (uint64_t)w->address << 8 | (uint64_t)faults << 16);
        mix_time(&hash, w->now_us, w->written_us);
        return hash | 1;
}

static bool is_new(struct search *s, uint64_t hash) {
        uint64_t at = hash >> 20 & (SLOTS - 1);

        while (s->seen[at] != 0 && s->seen[at] != hash)
                at = (at + 1) & (SLOTS - 1);
        s->cut |= s->states >= SLOTS * UINT64_C(3) / 4;
        if (s->seen[at] == hash || s->cut)
                return false;
        s->seen[at] = hash;
        s->states++;
        return true;
}

static void power(struct ts_world *w, unsigned n, bool written) {
        struct ts_node *d = &w->nodes[n];

        if (written)
                ts_written(w, n);
        d->decided = false;
        ts_off(w, n, TS_S(60), true);
}

static void kill_process(struct ts_world *w, unsigned n, bool written) {
        if (written)
                ts_written(w, n);
        ts_restart(w, n);
}

/* False: there is no such fault here. */
static bool fault(struct ts_world *w, unsigned n, unsigned kind) {
        struct ts_node *d = &w->nodes[n];
        bool writes = d->decided && d->action.what == LOCK_WRITE_JOURNAL;

        switch (kind) {
        case 0:
        case 1:
                power(w, n, kind == 1);
                return kind == 0 || writes;
        case 2:
        case 3:
                kill_process(w, n, kind == 3);
                return kind == 2 || writes;
        case 4:
                d->at_us += TS_S(20);
                return true;
        case 5:
                d->at_us += TS_S(660);
                return true;
        case 6: /* the write is done, and its answer lost */
                if (!d->decided || d->action.what != LOCK_PUT)
                        return false;
                ts_perform(w, n);
                d->lock_state.confirmed_us = 0;
                return true;
        default:
                return false;
        }
}
enum { FAULTS = 7 };

/* To the next moment at which a master takes a step. False: all is over. */
static bool advance(struct ts_world *w) {
        for (bool rebooted = true; rebooted;) {
                uint64_t at = TS_NEVER;

                rebooted = false;
                for (unsigned n = 0; n < w->n; n++) {
                        at = w->nodes[n].at_us < at ? w->nodes[n].at_us : at;
                        at = w->nodes[n].reboot_us < at ? w->nodes[n].reboot_us : at;
                }
                if (at > w->now_us)
                        w->now_us = at;
                for (unsigned n = 0; n < w->n; n++)
                        if (w->nodes[n].reboot_us <= w->now_us) {
                                ts_off(w, n, TS_S(60), false);
                                rebooted = true;
                        }
        }
        return !ts_done(w) || w->record.node[0];
}

static bool judge(struct search *s, const struct ts_world *w, const struct ts_world *next) {
        bool found = false;

        for (unsigned c = 0; c < TS_N_CLAIMS; c++) {
                s->violations[c] += next->violations[c] > w->violations[c];
                found |= next->violations[c] > w->violations[c];
        }
        return found;
}

static bool move(struct ts_world *w, uint8_t what) {
        unsigned n = what % 8, kind = what / 8;

        if (kind > 0)
                return fault(w, n, kind - 1);
        ts_step(w, n);
        return true;
}

/* The first violation, from its beginning. */
static void tell(struct search *s, const struct ts_world *first, unsigned depth) {
        struct ts_world *w = malloc(sizeof *w);

        if (!w || s->told)
                return;
        s->told = true;
        *w = *first;
        w->story = stdout;
        for (unsigned k = 0; k <= depth; k++) {
                advance(w);
                if (s->path[k] >= 8)
                        ts_tell(w, s->path[k] % 8, "FAULT %u", s->path[k] / 8U);
                move(w, s->path[k]);
        }
        free(w);
}

static void visit(struct search *s, struct ts_world *stack, unsigned depth, unsigned faults) {
        struct ts_world *w = &stack[depth], *next = w + 1;

        if (!advance(w)) {
                s->ends++;
                return;
        }
        s->cut |= depth + 2 == DEPTH;
        if (!is_new(s, hash_of(w, faults)) || s->cut)
                return;
        for (unsigned n = 0; n < w->n; n++)
                for (unsigned kind = 0; kind <= (faults ? FAULTS : 0) && w->nodes[n].at_us <= w->now_us;
                     kind++) {
                        *next = *w;
                        s->path[depth] = (uint8_t)(n + 8 * kind);
                        if (!move(next, s->path[depth]))
                                continue;
                        if (judge(s, w, next))
                                tell(s, stack, depth);
                        visit(s, stack, depth + 1, faults - (kind > 0));
                }
}

void ts_orders(enum lock_step step, enum ts_truth truth, unsigned faults, struct ts_orders *ret) {
        struct search s = { .seen = calloc(SLOTS, sizeof *s.seen) };
        struct ts_world *stack = calloc(DEPTH, sizeof *stack);

        if (!s.seen || !stack)
                abort();
        ts_init(stack, 3, 1);
        stack->exact = stack->quiet = true;
        stack->n_changes = 1;
        stack->changes[0] = (struct ts_change){ .truth = truth, .on = true };
        stack->changes[0].due = (struct lock_due){ .step = step, .change = "change-0" };
        stack->changes[0].due.by_command = stack->changes[0].due.reboots = step == LOCK_STEP_COMMAND;
        stack->changes[0].due.can_roll_back = step != LOCK_STEP_COMMAND && step != LOCK_STEP_DEFRAGMENT;
        for (unsigned n = 0; n < 3; n++)
                stack->nodes[n].parts[0].wanted = true;
        visit(&s, stack, 0, faults);
        *ret = (struct ts_orders){ .states = s.states, .ends = s.ends, .cut = s.cut };
        memcpy(ret->violations, s.violations, sizeof s.violations);
        free(s.seen);
        free(stack);
}
