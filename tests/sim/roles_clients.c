#include "tests/sim/roles_clients.h"
#include "agent/base/util/macros.h"
#include "tests/sim/random.h"
#include <sys/param.h>

enum { STEP_US = 100000, EVENTS = 8 };
#define SLACK_US    US_SEC(1) /* the probes have other phases in the two runs */
#define DIVERTED_US (US_SEC(7) / 2)
#define COOLDOWN_US US_SEC(10)
#define IN_TURN_US  US_SEC(45) /* between the end of one hang and the start of the next */

struct event {
        enum us_fault fault;
        size_t offset; /* of the master from the holder, because the VIP moves differently in the two runs */
        bool pair;     /* the next master gets the fault too */
        uint64_t duration_us, quiet_us;
};
struct outcome {                              /* of one event */
        uint64_t pod_us, vip_us, diverted_us; /* the longest waits */
        bool in_cooldown, may_pause, paused, misdirected;
};
struct connection {
        bool open;
        uint64_t waited_us;
};
struct clients {
        struct us_world *w;
        size_t holder;
        struct connection pods[US_MEMBERS], by_vip[US_MEMBERS]; /* the oldest on each API server */
        uint64_t answered_us[US_MEMBERS], hung_us[US_MEMBERS];  /* the last times */
        bool hung_in_turn;
};

static size_t count_masters(const struct us_world *w) {
        return w->n - w->witness;
}

static bool answers(const struct us_world *w, size_t i) {
        return us_can_serve(w, i) && w->now_us >= w->etcd_elects_until_us;
}

/* ---- the clients, which all send a request at each step ---- */

static void wait_or_end(struct connection *c, bool is_answered, bool is_reset, uint64_t *longest_us) {
        c->open &= !is_reset;
        c->waited_us = c->open && !is_answered ? c->waited_us + STEP_US : 0;
        *longest_us = MAX(*longest_us, c->waited_us);
}

static bool refuses(const struct us_world *w, size_t i) {
        return us_has(w, i, US_CRASH) && us_is_connected(w, i);
}

static void step_pod(struct clients *c, size_t i, struct outcome *o) {
        const struct us_world *w = c->w;
        const bool aborts = w->m[i].roles.aborts && us_is_connected(w, i);

        c->pods[i].open |= answers(w, i);
        wait_or_end(&c->pods[i], answers(w, i), aborts || refuses(w, i), &o->pod_us);
        o->paused |= reset_pause_left_us(&w->m[i].roles.pause, w->now_us) > 0;
}

/* A new holder resets all connections of its predecessor. */
static void step_vip_client(struct clients *c, size_t i, struct outcome *o) {
        const struct us_world *w = c->w;
        const bool forwards = w->m[w->holder].has_vip && us_is_connected(w, w->holder);
        const struct diversion *d = &w->m[w->holder].roles.diversion;
        const bool is_target = forwards && d->targets >> i & 1;
        const bool is_reset = c->holder != w->holder || (forwards && (refuses(w, i) || d->failed >> i & 1));

        o->misdirected |= is_target && w->now_us > c->answered_us[i] + READS_SPREAD_US;
        c->by_vip[i].open |= is_target || i == w->holder;
        wait_or_end(&c->by_vip[i], forwards && answers(w, i), is_reset,
                    i == w->holder ? &o->vip_us : &o->diverted_us);
}

static void run_clients(struct clients *c, uint64_t duration_us, struct outcome *o) {
        for (uint64_t t_us = 0; t_us < duration_us; t_us += STEP_US) {
                us_run(c->w, STEP_US);
                for (size_t i = 0; i < count_masters(c->w); i++) {
                        if (answers(c->w, i))
                                c->answered_us[i] = c->w->now_us;
                        if (us_has(c->w, i, US_HANG))
                                c->hung_us[i] = c->w->now_us;
                        step_pod(c, i, o);
                        step_vip_client(c, i, o);
                }
                c->holder = c->w->holder;
        }
}

/* ---- the history ---- */

/* Short stalls of the holder are frequent, because they leave diverted connections behind. */
static struct event pick_event(uint64_t *random) {
        static const enum us_fault faults[] = { US_HANG,       US_HANG,  US_NO_ETCD, US_ETCD_EXITS,
                                                US_ETCD_HANGS, US_POWER, US_CRASH,   US_ISOLATED };
        static const uint64_t durations_ms[] = { 1500, 2500, 3500, 6000, 10000, 20000 };
        struct event e = { US_NO_ETCD, .duration_us = US_SEC(3) / 2 };

        if (sim_splitmix(random) % 4 != 0) {
                e.fault = faults[sim_splitmix(random) % ARRAY_SIZE(faults)];
                e.offset = sim_splitmix(random) % 3;
                e.duration_us = 1000 * durations_ms[sim_splitmix(random) % ARRAY_SIZE(durations_ms)];
        }
        e.pair = e.fault == US_NO_ETCD && sim_splitmix(random) % 3 == 0;
        e.quiet_us = US_SEC(12 + sim_splitmix(random) % 12);
        return e;
}

static void set_fault(struct us_world *w, const struct event *e, size_t master, bool on) {
        if (w->trace)
                fprintf(w->trace, "%8.2f n%zu%s: fault %d %s\n", (double)w->now_us / 1e6, master,
                        e->pair ? " and the next" : "", e->fault, on ? "begins" : "ends");
        us_set_fault(w, master, e->fault, on);
        if (e->pair)
                us_set_fault(w, (master + 1) % count_masters(w), e->fault, on);
}

static struct outcome run_event(struct clients *c, const struct event *e) {
        struct us_world *w = c->w;
        const size_t master = (w->holder + e->offset) % count_masters(w);
        struct outcome o = { .in_cooldown = w->now_us < w->m[w->holder].health.rest_until_us };

        for (size_t i = 0; e->fault == US_HANG && i < count_masters(w); i++)
                c->hung_in_turn |= i != master && is_within(c->hung_us[i], IN_TURN_US, w->now_us);
        o.may_pause = c->hung_in_turn;
        set_fault(w, e, master, true);
        run_clients(c, e->duration_us, &o);
        set_fault(w, e, master, false);
        run_clients(c, e->quiet_us, &o);
        if (w->trace)
                fprintf(w->trace, "         waits: pod %.1f s, VIP %.1f s, diverted %.1f s\n",
                        (double)o.pod_us / 1e6, (double)o.vip_us / 1e6, (double)o.diverted_us / 1e6);
        return o;
}

static void run_history(struct us_world *w, struct outcome ret[EVENTS]) {
        struct clients c = { .w = w, .holder = w->holder };
        uint64_t random = w->random;

        run_clients(&c, STEP_US, &(struct outcome){ 0 });
        for (size_t i = 0; i < EVENTS; i++) {
                const struct event e = pick_event(&random);

                ret[i] = run_event(&c, &e);
        }
}

static const char *compare(const struct outcome *fast, const struct outcome *slow) {
        const uint64_t vip_us = slow->vip_us + SLACK_US;

        if (fast->paused && !fast->may_pause)
                return "the resets pause only after two masters have hung in turn";
        if (fast->misdirected)
                return "no connection is diverted to a master that stalls too";
        if (!fast->paused && fast->pod_us > slow->pod_us + SLACK_US)
                return "no pod waits longer than without the fast rules";
        if (fast->vip_us > MAX(vip_us, fast->in_cooldown ? COOLDOWN_US : 0))
                return "no client of the VIP waits longer than without the fast rules";
        if (fast->diverted_us > MAX(fast->vip_us + STEP_US, DIVERTED_US))
                return "no diverted client waits longer than without the fast rules";
        return NULL;
}

const char *clients_compare_waits(struct us_world *w) {
        static struct us_world start;
        struct outcome fast[EVENTS], slow[EVENTS];
        const char *violated = NULL;

        start = *w;
        us_stop_reads(w);
        run_history(w, slow);
        *w = start;
        if (w->trace)
                fputs("The same history with the fast rules:\n", w->trace);
        run_history(w, fast);
        for (size_t i = 0; i < EVENTS && !violated; i++)
                violated = compare(&fast[i], &slow[i]);
        return violated;
}
