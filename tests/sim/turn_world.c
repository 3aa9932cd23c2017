/* What is true: who is on, whose API server answers, whose member is in step, who has the address. */
#include "tests/sim/turn_world.h"
#include "tests/sim/random.h"

#include <inttypes.h>
#include <stdarg.h>
#include <string.h>

const char *ts_name(unsigned n) {
        static const char *const names[TS_NODES] = { "master-0", "master-1", "master-2",
                                                     "master-3", "master-4", "master-5" };

        return names[n];
}

uint64_t ts_random(struct ts_world *w, uint64_t below) {
        uint64_t z = sim_splitmix(&w->random);

        return w->exact ? 0 : z % below;
}

void ts_tell(struct ts_world *w, unsigned node, const char *format, ...) {
        va_list args;

        if (!w->story)
                return;
        fprintf(w->story, "%8" PRIu64 ".%03" PRIu64 "  %s  ", w->now_us / 1000000, w->now_us / 1000 % 1000,
                ts_name(node));
        va_start(args, format);
        vfprintf(w->story, format, args);
        va_end(args);
        fputc('\n', w->story);
}

bool ts_on(const struct ts_world *w, unsigned n) {
        return !w->nodes[n].gone && w->now_us >= w->nodes[n].on_us;
}

static bool has_voter(const struct ts_world *w, unsigned n) {
        return w->listed[n] && !w->external;
}

unsigned ts_voters(const struct ts_world *w) {
        unsigned all = 0;

        for (unsigned n = 0; n < w->n; n++)
                all += has_voter(w, n);
        return all;
}

bool ts_member_runs(const struct ts_world *w, unsigned n) {
        const struct ts_node *d = &w->nodes[n];

        return has_voter(w, n) && ts_on(w, n) && w->now_us >= d->etcd_us &&
               (d->etcd_end_us == 0 || w->now_us < d->etcd_end_us);
}

bool ts_quorum(const struct ts_world *w) {
        unsigned run = 0;

        if (w->now_us < w->outage_us)
                return false;
        for (unsigned n = 0; n < w->n; n++)
                run += ts_member_runs(w, n);
        return w->external || run > ts_voters(w) / 2;
}

bool ts_reaches_etcd(const struct ts_world *w, unsigned n) {
        return ts_quorum(w) && (w->external || ts_member_runs(w, n));
}

bool ts_in_step(const struct ts_world *w, unsigned n) {
        return ts_member_runs(w, n) && ts_quorum(w);
}

bool ts_answers(const struct ts_world *w, unsigned n) {
        const struct ts_node *d = &w->nodes[n];

        return ts_on(w, n) && w->now_us >= d->api_us && w->now_us < d->api_end_us &&
               (w->external ? ts_quorum(w) : ts_in_step(w, n));
}

bool ts_well(const struct ts_world *w, unsigned n) {
        return ts_answers(w, n) && w->now_us >= w->nodes[n].control_us;
}

static bool may_have_address(const struct ts_world *w, unsigned n) {
        const struct ts_node *d = &w->nodes[n];

        return w->listed[n] && ts_on(w, n) && (!d->standby || w->now_us < d->leaves_us);
}

int ts_address(struct ts_world *w) {
        if (w->address >= 0 && may_have_address(w, (unsigned)w->address))
                return w->address;
        w->address = -1;
        for (unsigned n = 0; n < w->n; n++)
                if (may_have_address(w, n) && !w->nodes[n].standby &&
                    (w->address < 0 || (ts_answers(w, n) && !ts_answers(w, (unsigned)w->address))))
                        w->address = (int)n;
        return w->address;
}

const struct ts_change *ts_change_of(const struct ts_world *w, const struct lock_due *due) {
        for (unsigned c = 0; c < w->n_changes; c++)
                if (strcmp(due->change, w->changes[c].due.change) == 0)
                        return &w->changes[c];
        return NULL;
}

struct ts_part *ts_part_of(struct ts_world *w, unsigned n, const struct lock_due *due) {
        for (unsigned c = 0; c < w->n_changes; c++)
                if (due->step == w->changes[c].due.step && strcmp(due->change, w->changes[c].due.change) == 0)
                        return &w->nodes[n].parts[c];
        return NULL;
}

void ts_restart(struct ts_world *w, unsigned n) {
        static const struct lock_journal unrecognized = { .phase = LOCK_UNRECOGNIZED,
                                                          .unrecognized = "tomorrow" };
        struct ts_node *d = &w->nodes[n];

        if (d->disk.seen < d->lock_state.seen) /* the disk was full */
                d->saw = 0;
        lock_init(&d->lock_state, d->unrecognized && d->disk.phase != LOCK_IDLE ? &unrecognized : &d->disk);
        d->decided = false;
        d->at_us = w->now_us;
}

void ts_boot(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        d->boot++;
        d->off = false;
        d->boot_us = w->now_us - TS_S(1);
        d->standby = d->standby_person = false;
        for (unsigned c = 0; c < w->n_changes; c++)
                d->parts[c].failed = false;
        ts_restart(w, n);
        ts_tell(w, n, "boots, the journal says \"%s\"", lock_phase_word(d->disk.phase));
}

void ts_init(struct ts_world *w, unsigned masters, uint64_t seed) {
        *w = (struct ts_world){
                .now_us = TS_S(100000), .random = seed, .n = masters, .address = -1, .story = w->story
        };
        for (unsigned n = 0; n < masters; n++) {
                w->listed[n] = true;
                w->nodes[n].api_end_us = w->nodes[n].reboot_us = TS_NEVER;
                w->nodes[n].late.at_us = TS_NEVER;
                ts_boot(w, n);
        }
}

enum component { CONTROL, API, ETCD };

/* A change that is in force and does harm to this component. */
static enum ts_truth harm(const struct ts_world *w, unsigned n, enum component what) {
        for (unsigned c = 0; c < w->n_changes; c++) {
                enum lock_step step = w->changes[c].due.step;
                enum component of = step == LOCK_STEP_ETCD ? ETCD : API;

                if (w->nodes[n].parts[c].applied && !w->nodes[n].parts[c].spared &&
                    w->changes[c].due.step != LOCK_STEP_FILES && w->changes[c].truth != TS_GOOD &&
                    (lock_step_stops(step) == LOCK_STOPS_CONTROLLERS ? CONTROL : of) == what)
                        return w->changes[c].truth;
        }
        return TS_GOOD;
}

/* Only a rollout varies the time until a late crash, and it has one harmful change. */
static uint64_t lifetime_us(const struct ts_node *d) {
        return d->parts[0].lives_us ? d->parts[0].lives_us : TS_S(60);
}

static void start_control(struct ts_world *w, unsigned n) {
        struct ts_node *d = &w->nodes[n];

        d->control_us = w->now_us + TS_S(2) + ts_random(w, TS_S(20));
        if (d->back_fails || harm(w, n, CONTROL) != TS_GOOD)
                d->control_us = TS_NEVER;
}

static void start_api(struct ts_world *w, unsigned n, uint64_t from_us) {
        struct ts_node *d = &w->nodes[n];
        enum ts_truth t = harm(w, n, API);

        d->api_end_us = TS_NEVER;
        d->api_us = from_us + TS_S(3) + ts_random(w, TS_S(60));
        if (w->now_us < d->slow_us)
                d->api_us += TS_S(60) + ts_random(w, TS_S(1500));
        if (t == TS_DIES_LATER)
                d->api_end_us = d->api_us + lifetime_us(d);
        else if (t != TS_GOOD || d->back_fails)
                d->api_us = TS_NEVER;
        for (unsigned c = 0; c < w->n_changes; c++)
                if (d->parts[c].foreign) /* the manifest is not there */
                        d->api_us = TS_NEVER;
}

void ts_start(struct ts_world *w, unsigned n, enum lock_step step) {
        struct ts_node *d = &w->nodes[n];

        switch (lock_step_stops(step)) {
        case LOCK_STOPS_NOTHING:
                return;
        case LOCK_STOPS_CONTROLLERS:
                start_control(w, n);
                return;
        case LOCK_STOPS_APISERVER:
                start_api(w, n, w->now_us);
                return;
        case LOCK_STOPS_ETCD:
        case LOCK_STOPS_MACHINE:
                d->etcd_us = w->now_us + TS_S(2) + ts_random(w, TS_S(30));
                start_api(w, n, d->etcd_us);
                d->etcd_end_us = 0;
                if (harm(w, n, ETCD) == TS_DIES_LATER)
                        d->etcd_end_us = d->api_end_us = d->etcd_us + lifetime_us(d);
                else if (harm(w, n, ETCD) != TS_GOOD)
                        d->etcd_us = TS_NEVER;
                start_control(w, n);
        }
}

/* Certificates that a reader takes up at its start are in force after each start. */
static void take_up(struct ts_world *w, unsigned n) {
        for (unsigned c = 0; c < w->n_changes; c++)
                if (w->changes[c].on && w->changes[c].truth == TS_GOOD &&
                    lock_step_stops(w->changes[c].due.step) <= LOCK_STOPS_APISERVER)
                        w->nodes[n].parts[c].applied = true;
}

void ts_off(struct ts_world *w, unsigned n, uint64_t for_us, bool fault) {
        struct ts_node *d = &w->nodes[n];
        uint64_t now = w->now_us;

        if (ts_random(w, 2))
                ts_written(w, n);
        if (fault && ts_answers(w, n))
                d->fault_api_us = now;
        if (fault && ts_member_runs(w, n))
                d->fault_etcd_us = now;
        d->decided = false;
        d->reboot_us = TS_NEVER;
        d->off = true;
        d->on_us = d->at_us = now + for_us;
        take_up(w, n);
        w->now_us = d->on_us; /* what starts, starts then */
        ts_start(w, n, LOCK_STEP_COMMAND);
        w->now_us = now;
}
