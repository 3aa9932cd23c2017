/* The invariants of leave_plants.h. They use the world's truth, and of the product only its verdicts. */
#include "tests/sim/leave_world.h"
#include <sys/param.h>

enum {
        LATENCY_S = 2,         /* between a survey and the departure */
        SLACK_S = 2 * POLL_S,  /* until a node acts on a deadline */
        MARGIN_S = 2 * SKEW_S, /* between two masters' clocks */
        KILLED_S = 20,
        DOUBT_S = 20,
        FUTILE_S = 90,
        OVERTAKES = 2,
};

static int64_t limit_of(const struct work *w) {
        return w->timeout_s ?: 900;
}

static int count_on(const struct app *a, unsigned nodes, bool (*counts)(const struct pod *)) {
        int n = 0;

        for (const struct replica *r = a->replicas; r < a->replicas + NODES; r++)
                n += r->pod && r->pod->node != NO_NODE && (nodes >> r->pod->node & 1) && counts(r->pod);
        return n;
}

static bool is_running(const struct pod *p) {
        return p->status.running && !p->deleted_s;
}

static bool exists(const struct pod *) {
        return true;
}

static bool is_reported_ready(const struct pod *p) {
        return p->status.ready && !p->deleted_s;
}

static bool is_over_quota(const struct app *a, const struct replica *r) {
        return !r->pod && a->refused_s;
}

static bool has_replicas(const struct app *a) {
        return a->kind != APP_DAEMON && a->kind != APP_JOB;
}

/* ---- waits ---- */

static void check_absence(const struct work *w, const struct rule_verdict *v) {
        const enum work_kind kind = v->absence->batch     ? WORK_UPGRADE
                                    : v->absence->removal ? WORK_REMOVAL
                                                          : WORK_MAINTENANCE;
        const struct work *last = NULL;
        int64_t allowed_s;

        for (const struct work *other = world.works; other < world.works + WORKS; other++)
                if (other->wakes_s && other->kind == kind &&
                    (kind == WORK_UPGRADE || other->node == node_by_name(v->absence->node)))
                        last = other;
        if (last->running)
                return;
        /* A write may lose its race, and then the command ends as if it was killed. */
        allowed_s = last->signaled && !last->lost_write ? 0 : KILLED_S + SLACK_S;
        if (world.now_s > MAX(last->ended_s, w->seen.first_s) + allowed_s)
                violate(INVARIANT_CLEAN, "it waits for the command of %s, which has ended", v->absence->node);
}

/* Checks whether a missing replica has changed within the limit, and has a node to go to. */
static bool has_hope(const struct work *w, const struct app *a, const struct rule_verdict *v) {
        bool node_away = v->absence && !v->absence->removal;

        if (a->pauses_s)
                return true;
        for (int node = 0; node < NODES; node++)
                node_away |= node != w->node && node_is_away(node);
        for (const struct replica *r = a->replicas; r < a->replicas + NODES; r++) {
                const bool is_recent =
                        v->absence || world.now_s < r->touched_s + a->stop_s + limit_of(w) + MARGIN_S;

                if (r->pod && r->pod->status.unschedulable && !node_away)
                        continue;
                if (is_over_quota(a, r))
                        continue;
                if (is_recent &&
                    (r->down_s || r->shown_s || (r->pod && (r->pod->deleted_s || a->kind == APP_VAULT))))
                        return true;
        }
        return false;
}

static void check_necessary(struct work *w, const struct rule_verdict *v) {
        const struct app *a = w->seen.app;
        const bool is_shortage = v->reason == RULE_SHORT || v->reason == RULE_STALE;

        if (a->kind == APP_JOB ||
            count_on(a, w->members, app_next_outdated(a) >= 0 ? exists : is_running) == 0)
                violate(INVARIANT_NECESSARY, "the node has no replica of the application");
        if (a->kind == APP_DAEMON &&
            !(is_shortage && v->absence && !v->absence->batch == (w->kind != WORK_UPGRADE)))
                violate(INVARIANT_NECESSARY, "it waits because of a DaemonSet alone");
        if (w->repairs && !v->absence)
                violate(INVARIANT_NECESSARY, "a repair waits for a broken application");
        if (!is_shortage)
                check_absence(w, v);
        /* The API cannot tell a standby from a pod that starts, or an operator's delay from its decision. The
         * next check limits these waits. */
        if (is_shortage && a->kind != APP_VAULT && a->kind != APP_OPERATOR &&
            world.now_s > a->short_s + LATENCY_S)
                violate(INVARIANT_NECESSARY, "the application is not short");
        w->seen.futile_s = is_shortage && !has_hope(w, a, v) ? w->seen.futile_s ?: world.now_s : 0;
        if (w->seen.futile_s && world.now_s > w->seen.futile_s + FUTILE_S + MARGIN_S)
                violate(INVARIANT_NECESSARY, "no replica can be expected back");
}

/* Only a departure or a failure of the API gives an application without a ready pod its seconds again. */
static void check_broken(struct work *w, const struct rule_verdict *v, bool is_same) {
        const bool is_broken =
                v->waits && w->seen.app && !v->absence && count_on(w->seen.app, ~0U, is_reported_ready) == 0;
        int64_t *since_s = &w->seen.broken_s;

        if (!is_broken || !is_same || !*since_s)
                *since_s = is_broken ? world.now_s : 0;
        if (is_broken &&
            world.now_s > MAX(*since_s, MAX(world.departure_s + KILLED_S, world.api_fails_until_s)) +
                                  DOUBT_S + SLACK_S)
                violate(INVARIANT_NECESSARY, "a broken application renews the wait");
}

/* Whatever the pods do, the second of the two printed times holds. A killed removal counts as a return, which
 * a command that has just started may notice late. */
static void check_printed_limit(struct work *w, int64_t limit_s) {
        const struct observation *seen = &w->seen;
        const int64_t settled_s = MAX(world.departure_s, seen->first_s) + KILLED_S + SLACK_S;

        if (seen->limit_s && limit_s > seen->limit_s &&
            MAX(settled_s, world.api_fails_until_s) < seen->asked_s)
                violate(INVARIANT_BOUNDED, "the printed limit has moved");
        w->seen.limit_s = limit_s;
}

static void check_bounded(struct work *w, int64_t deadline_s) {
        struct observation *seen = &w->seen;
        const bool is_steady = MAX(world.changed_s, world.departure_s) < seen->asked_s - KILLED_S - SLACK_S &&
                               world.api_fails_until_s < seen->asked_s;

        if (deadline_s == NEVER) {
                if (w->timeout_s || w->kind == WORK_REMOVAL || !world.lock)
                        violate(INVARIANT_BOUNDED, "the wait has no deadline");
                seen->steady_s = world.now_s;
                return;
        }
        if (seen->deadline_s && world.now_s >= seen->deadline_s && is_steady)
                violate(INVARIANT_BOUNDED, "the printed deadline has passed");
        if (world.now_s > MAX(seen->steady_s, MAX(world.departure_s, world.api_fails_until_s)) + limit_of(w) +
                                  KILLED_S + SLACK_S)
                violate(INVARIANT_BOUNDED, "the wait has exceeded the limit");
}

void oracle_verdict(const struct rule_facts *f, const struct rule_verdict *v) {
        struct work *w = world.current;
        struct observation *seen = &w->seen;
        const struct app *app = v->application ? &world.apps[v->application->id.name[3] - '0'] : NULL;
        const int64_t deadline_s = v->deadline_s == NEVER ? NEVER : world.now_s + v->deadline_s - f->now_s;
        const bool is_same = app == seen->app;

        if (world.now_s > seen->asked_s + SLACK_S) /* another master has had the lock */
                *seen = (struct observation){ .first_s = world.now_s,
                                              .waits_s = seen->waits_s,
                                              .failing_s = seen->failing_s };
        /* The members of a batch, and so its applications, are chosen again for each verdict. */
        if (w->members != 1U << w->node && app != seen->app && seen->deadline_s <= world.now_s)
                seen->deadline_s = 0;
        seen->app = app;
        check_broken(w, v, is_same);
        check_printed_limit(w, v->waits && deadline_s != NEVER ? world.now_s + v->limit_s - f->now_s : 0);
        if (v->waits != (seen->deadline_s != 0) || (v->waits && deadline_s != seen->deadline_s))
                trace("work %d: waits %d, reason %d, %s, pod %s, absence %s, until %lld",
                      (int)(w - world.works), v->waits, (int)v->reason,
                      v->application ? v->application->id.name : "-", v->pod ?: "-",
                      v->absence ? v->absence->node : "-", (long long)deadline_s);
        seen->failing_s = world.now_s < world.api_fails_until_s ? seen->failing_s ?: world.now_s : 0;
        if (v->waits) {
                world.totals->waits += !seen->waits_s;
                seen->waits_s = seen->waits_s ?: world.now_s;
                seen->steady_s = seen->steady_s ?: world.now_s;
                check_bounded(w, deadline_s);
        } else
                seen->steady_s = 0;
        if (v->waits && v->application)
                check_necessary(w, v);
        else /* a wait for the API is none for that replica */
                seen->futile_s = 0;
        seen->queued_s = v->waits && v->absence && deadline_s != NEVER ? seen->queued_s ?: world.now_s : 0;
        seen->deadline_s = v->waits ? deadline_s : 0;
        seen->asked_s = world.now_s;
}

/* ---- departures ---- */

static bool is_shown(const struct replica *r) {
        return r->shown_s && r->shown_s < world.now_s - LATENCY_S;
}

static bool is_expected(const struct work *w, const struct app *a, const struct replica *r) {
        if (!r->down_s || r->defect || is_over_quota(a, r) ||
            world.now_s >= r->down_s + limit_of(w) - MARGIN_S || !replica_fits(a, r, false))
                return false;
        if (r->pod && r->pod->node != NO_NODE && (w->members >> r->pod->node & 1))
                return false;
        if (!r->pod && a->kind == APP_ORDERED) /* it follows an earlier replica */
                return false;
        /* A pod that only this node can take does not return before it. */
        if (r->pod && r->pod->node == NO_NODE &&
            world.nodes[w->node].held + world.nodes[w->node].cordoned + !world.nodes[w->node].ready)
                return false;
        return !w->repairs && (r->planned || is_shown(r));
}

static bool is_ready_and_serves(const struct pod *p) {
        return pod_serves(p) && is_running(p) && (p->status.ready || p->app->kind == APP_VAULT);
}

static bool was_surveyed_as_ready(const struct pod *p) {
        return is_ready_and_serves(p) &&
               (p->app->kind == APP_VAULT || p->status.ready_s < world.now_s - LATENCY_S);
}

static bool is_out_with(const struct work *w, const struct app *a) {
        if (w->out_apps >> (a - world.apps) & 1)
                return true;
        return w->kind == WORK_MAINTENANCE && w->recorded && count_on(a, w->out, was_surveyed_as_ready) > 0;
}

static void check_safe(const struct work *w, const struct app *a, unsigned nodes) {
        const int here = count_on(a, nodes, was_surveyed_as_ready),
                  all = count_on(a, ~0U, is_ready_and_serves);
        const bool has_majority = 2 * all > a->wanted || a->wanted == 2;
        int unnoticed = 0;

        for (const struct work *other = world.works; here > 0 && other < world.works + WORKS; other++)
                if (other != w && other->running && !(other->out & nodes) && other->out &&
                    is_out_with(other, a))
                        violate(INVARIANT_SAFE, "app%d is also on a node that is out", (int)(a - world.apps));
        for (const struct replica *r = a->replicas; r < a->replicas + a->wanted; r++)
                unnoticed += r->down_s && !r->planned && !is_shown(r);
        if (here == 0 || !has_majority || 2 * (all + unnoticed - here) > a->wanted)
                return;
        for (const struct replica *r = a->replicas; r < a->replicas + a->wanted; r++)
                if (is_expected(w, a, r))
                        violate(INVARIANT_SAFE, "app%d-%d is still expected back", (int)(a - world.apps),
                                (int)(r - a->replicas));
}

/* Checks whether the update is going to take a replica elsewhere, while these nodes are out with another. */
static void check_update(const struct work *w, const struct app *a, unsigned nodes) {
        const int next = app_next_outdated(a);

        if (!a->parallel || next < 0 || w->repairs || count_on(a, ~nodes, was_surveyed_as_ready) == 0)
                return;
        if (a->pauses_s && a->pauses_s < world.now_s - LATENCY_S &&
            count_on(a, nodes, was_surveyed_as_ready) > 0)
                violate(INVARIANT_SAFE, "the update of app%d only pauses", (int)(a - world.apps));
        for (const struct replica *r = a->replicas + next + 1; r < a->replicas + a->wanted; r++) {
                const struct pod *p = r->pod;

                if (!p || p->node == NO_NODE || !(nodes >> p->node & 1) || r->defect || !is_shown(r))
                        continue;
                if (r->touched_s < world.now_s - LATENCY_S &&
                    world.now_s < r->shown_s + limit_of(w) - MARGIN_S)
                        violate(INVARIANT_SAFE, "the update of app%d waits for this node's pod",
                                (int)(a - world.apps));
        }
}

static void count_overtakes(const struct work *w, const struct app *a, unsigned *counted) {
        for (struct work *other = world.works; other < world.works + WORKS; other++) {
                const bool was_first =
                        other->seen.queued_s && other->seen.queued_s + POLL_S < w->seen.first_s;
                const unsigned bit = 1U << (other - world.works);

                if (!other->running || other->repairs || !was_first ||
                    world.now_s > other->seen.asked_s + POLL_S || (*counted & bit))
                        continue;
                if (count_on(a, other->members, is_running) == 0)
                        continue;
                *counted |= bit;
                if (++other->seen.overtaken >= OVERTAKES)
                        violate(INVARIANT_FAIR, "%s is overtaken again", node_name(other->node));
        }
}

void oracle_leaves(unsigned nodes) {
        struct work *w = world.current;
        const bool at_limit = w->seen.waits_s && world.now_s >= w->seen.waits_s + limit_of(w);
        const bool is_blind = w->seen.failing_s && (w->repairs || world.now_s >= w->seen.failing_s + 30);
        unsigned counted = 0;

        trace("work %d: the nodes %#x leave", (int)(w - world.works), nodes);
        world.totals->departures++;
        world.totals->limits += at_limit;
        w->out_apps = 0;
        for (const struct app *a = world.apps; a < world.apps + world.n_apps; a++) {
                if (!is_blind && !at_limit)
                        check_update(w, a, nodes);
                if (!has_replicas(a) || count_on(a, nodes, is_ready_and_serves) == 0 || is_blind)
                        continue;
                w->out_apps |= 1U << (a - world.apps);
                if (at_limit)
                        continue;
                check_safe(w, a, nodes);
                if (w->kind == WORK_UPGRADE) /* only its batches keep coming */
                        count_overtakes(w, a, &counted);
        }
        w->out = nodes;
        w->recorded = w->out_apps != 0;
        w->seen = (struct observation){ .drains_s = world.now_s };
        world.departure_s = world.now_s;
}

/* The limit of a replica that has waited for this node begins now. */
void oracle_returns(struct work *w) {
        trace("work %d: the nodes %#x return", (int)(w - world.works), w->out);
        for (struct app *a = world.apps; a < world.apps + world.n_apps; a++)
                for (struct replica *r = a->replicas; r < a->replicas + a->wanted; r++)
                        if (r->planned && a->pinned && (w->out >> r->home & 1) &&
                            (w->out_apps >> (a - world.apps) & 1))
                                r->down_s = world.now_s;
        w->out = 0;
        world.departure_s = world.now_s;
}

void oracle_removal_failed(int64_t timeout_s) {
        const struct work *w = world.current;

        if (!w->out || world.now_s + SLACK_S < w->seen.drains_s + timeout_s)
                violate(INVARIANT_FAIR, "the removal has failed, although its drain has not had its time");
}
