/* A history: three years of faults, and what must hold all the while. */
#include "tests/sim/leaf_world.h"
#include "tests/sim/random.h"

static time_t below(struct ls_world *w, time_t end) {
        return (time_t)(sim_splitmix(&w->random) % (uint64_t)end);
}

bool ls_fault(struct ls_world *w, unsigned one_in) {
        return !w->calm && below(w, one_in) == 0;
}

bool ls_etcd(const struct ls_world *w) {
        unsigned on = 0;

        for (unsigned n = 0; n < w->n; n++)
                on += !w->nodes[n].off;
        return w->now >= w->etcd_until && 2 * on > w->n;
}

void ls_tell(const struct ls_world *w, const struct ls_node *d, const char *what) {
        if (w->story)
                fprintf(w->story, "day %7.2f  master-%d (its file ends in %.2f): %s\n",
                        (double)(w->now - LS_BEGIN) / LS_DAY, (int)(d - w->nodes),
                        (double)(d->disk.file.ends - w->now) / LS_DAY, what);
}

void ls_violated(struct ls_world *w, const struct ls_node *d, enum ls_claim claim, const char *what) {
        if (w->story && !w->violated[claim]) {
                fputs("VIOLATED: ", w->story);
                ls_tell(w, d, what);
        }
        w->violated[claim] = true;
}

/* ---- faults ---- */

/* Until the next daily run after it. */
static void excuse(struct ls_node *d, time_t until) {
        if (d->excused_until < until + LS_DAY + LS_TICK)
                d->excused_until = until + LS_DAY + LS_TICK;
}

static void switch_off(struct ls_node *d, time_t until) {
        d->off = true;
        d->served = (struct ls_cert){ 0 };
        if (d->off_until < until)
                d->off_until = until;
}

static void set_clock(struct ls_world *w, struct ls_node *d, time_t until) {
        static const time_t offsets[] = { -LS_BEGIN, 10 * LS_YEAR, 360 };

        d->offset = offsets[below(w, 3)];
        d->offset_until = below(w, 2) ? w->now + 10 * LS_YEAR : until;
        w->late = true;
}

static void befall(struct ls_world *w, struct ls_node *d, enum ls_counter what) {
        time_t until = w->now + below(w, 40 * LS_DAY);

        switch (what) {
        case LS_FOREIGN:
                ls_write(w, d, (struct ls_cert){ .id = ++w->ids, .ends = w->now + LS_YEAR, .foreign = true });
                d->refused = false;
                d->stops = 0;
                break;
        case LS_FULL:
                excuse(d, d->full_until = until);
                break;
        case LS_IMAGES:
                switch_off(d, w->now);
                d->disk = d->image;
                d->refused = d->known = false;
                d->stops = 0;
                break;
        case LS_CLOCKS:
                set_clock(w, d, until);
                break;
        case LS_NO_ETCD:
                w->etcd_until = below(w, 8) ? until : until + LS_YEAR;
                break;
        case LS_SET_BACK:
                for (unsigned n = 0; n < w->n; n++)
                        w->nodes[n].told = w->nodes[n].known = false;
                break;
        case LS_OFF: /* or until the worst moment */
                switch_off(d, below(w, 4) ? until : d->disk.file.ends - below(w, 2 * LS_DAY));
                break;
        case LS_DEAD:
                switch_off(d, INT64_MAX);
                break;
        default:
                for (unsigned n = 0; n < w->n; n++)
                        switch_off(&w->nodes[n], w->now + 400 * LS_DAY);
        }
}

static void fate(struct ls_world *w) {
#define X(name, text) text,
        static const char *const words[] = { LS_COUNTERS(X) };
#undef X
        enum ls_counter what = (enum ls_counter)(LS_FOREIGN + below(w, LS_N_COUNTERS - LS_FOREIGN));
        struct ls_node *d = &w->nodes[below(w, w->n)];

        if (d->off || (what >= LS_DEAD && below(w, 6)))
                return;
        if (what != LS_IMAGES && !d->refused && !d->disk.file.bad)
                d->image = d->disk;
        ls_tell(w, d, words[what]);
        w->count[what]++;
        befall(w, d, what);
}

/* ---- claims ---- */

static void judge_down(struct ls_world *w, const struct ls_node *d) {
        if (d->disk.file.watched && !d->disk.before.bad && w->now > d->down_since + LS_DAY &&
            d->disk.before.ends - w->now > 3 * LS_DAY)
                ls_violated(w, d, LS_L3, "stays down, though the old one would do");
}

/* Its own clock is years off, or most stand at 1970: it cannot know what ends. */
static bool is_misled(const struct ls_world *w, const struct ls_node *d) {
        unsigned on = 0, behind = 0;

        for (const struct ls_node *o = w->nodes; o < w->nodes + w->n; o++) {
                on += !o->off;
                behind += !o->off && o->offset < 0;
        }
        return labs(d->offset) > LS_DAY || 2 * behind > on;
}

static void judge(struct ls_world *w, struct ls_node *d) {
        /* No rule makes a server take what it cannot; and a restart needs the turn. */
        bool hopeless = (w->server >= LS_REJECTS && (w->now <= w->mended + LS_DAY || d->disk.file.bad)) ||
                        (w->server == LS_DEAF && w->etcd_missed == w->now);

        if (d->off || d->served.id)
                d->down_since = w->now;
        if (d->off || w->now <= d->excused_until)
                return;
        if (!d->served.id)
                judge_down(w, d);
        else if (d->served.ends < w->now && !hopeless)
                ls_violated(w, d, d->booted == w->now && w->count[LS_ALL_OFF] ? LS_L2 : LS_S3,
                            "serves one that has ended");
        if (!w->late && w->now > d->booted + LS_DAY && d->disk.file.ends - w->now < 30 * LS_DAY)
                ls_violated(w, d, LS_L1, "has not renewed in time");
}

/* Runs of the same tick are side by side: neither hears of the other. */
static void tick(struct ls_world *w) {
        if (ls_fault(w, 400))
                fate(w);
        for (struct ls_node *d = w->nodes; d < w->nodes + w->n; d++) {
                if (w->now >= d->offset_until)
                        d->offset = 0;
                if (is_misled(w, d))
                        excuse(d, w->now);
                if (d->off && w->now >= d->off_until) {
                        ls_tell(w, d, "boots");
                        d->off = false;
                        d->booted = w->now;
                        ls_renewal(w, d, true);
                } else if (!d->off && w->now % LS_DAY / LS_TICK == d->slot)
                        ls_renewal(w, d, false);
        }
        if (!ls_etcd(w))
                w->etcd_missed = w->now;
        for (struct ls_node *d = w->nodes; d < w->nodes + w->n; d++) {
                if (!d->off)
                        ls_upkeep(w, d);
                judge(w, d);
        }
}

void ls_history(struct ls_world *w, uint64_t seed, FILE *story) {
        static const unsigned masters[] = { 1, 2, 3, 3, 3, 5 };

        *w = (struct ls_world){ .random = seed, .story = story, .now = LS_BEGIN };
        w->n = masters[below(w, ARRAY_SIZE(masters))];
        w->server = below(w, 4) ? (enum ls_server)below(w, LS_SERVERS) : LS_TAKES;
        w->mended = w->now + 240 * LS_DAY + below(w, 140 * LS_DAY);
        w->calm = below(w, 8) == 0;
        for (struct ls_node *d = w->nodes; d < w->nodes + w->n; d++) {
                d->slot = (unsigned)below(w, 4);
                ls_write(w, d, (struct ls_cert){ .id = ++w->ids, .ends = w->now + LS_YEAR });
                d->image = d->disk;
        }
        for (; w->now < LS_BEGIN + 3 * LS_YEAR; w->now += LS_TICK)
                tick(w);
}
