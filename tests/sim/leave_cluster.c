/* The nodes, kubelets, controllers and the scheduler, and the events that triarch does not cause. */
#include "tests/sim/leave_world.h"

enum { TOLERATION_S = 300, FLAP_S = 200, CRASH_S = 7 };

static void touch(struct pod *p) {
        json_decref(TAKE_PTR(p->object));
        json_decref(TAKE_PTR(p->app->object));
        world.changed_s = world.now_s;
        if (!p->replaced)
                p->app->replicas[p->ordinal].touched_s = world.now_s;
}

static void pod_remove(struct pod *p) {
        touch(p);
        if (!p->replaced) {
                p->app->replicas[p->ordinal].pod = NULL;
                p->app->replicas[p->ordinal].gone_s = world.now_s;
        }
        *p = (struct pod){ 0 };
}

static void pod_delete(struct pod *p) {
        if (p->deleted_s)
                return;
        p->deleted_s = p->app->short_s = world.now_s;
        touch(p);
        if (p->app->kind == APP_DEPLOYMENT) {
                p->app->replicas[p->ordinal].pod = NULL;
                p->replaced = true;
        }
        if (p->node == NO_NODE)
                pod_remove(p);
}

static void pod_create(struct app *a, int ordinal) {
        const int revision = ordinal < a->partition ? a->current_revision : a->revision;

        if (world.now_s < a->quota_until_s) {
                if (!a->refused_s)
                        json_decref(TAKE_PTR(a->object));
                a->refused_s = world.now_s;
                return;
        }
        a->refused_s = 0;
        for (struct pod *p = world.pods; p < world.pods + PODS; p++)
                if (!p->app) {
                        *p = (struct pod){ a, ordinal, NO_NODE, revision, .created_s = world.now_s };
                        a->replicas[ordinal].pod = p;
                        touch(p);
                        return;
                }
}

bool pod_serves(const struct pod *p) {
        enum defect defect;

        if (!p || p->app->crashes || p->deleted_s || !p->starts_s ||
            world.now_s < p->starts_s + p->app->start_s)
                return false;
        defect = p->app->replicas[p->ordinal].defect;
        return defect == DEFECT_NONE || (defect == DEFECT_FLAPS && world.now_s % FLAP_S == 0);
}

static bool is_ready(const struct pod *p) {
        return p && p->status.ready && !p->deleted_s;
}

/* ---- nodes ---- */

bool node_is_away(int node) {
        const struct node *n = &world.nodes[node];

        return n->exists && (n->cordoned || n->held || !n->ready);
}

void node_power_off(int node, int64_t for_s, bool planned) {
        struct node *n = &world.nodes[node];

        if (!n->on)
                return;
        n->on = false;
        n->off_s = world.now_s;
        n->boots_s = world.now_s + for_s;
        n->reports_s = n->boots_s + between(0, 25);
        for (struct pod *p = world.pods; p < world.pods + PODS; p++)
                if (p->app && p->node == node) {
                        p->app->replicas[p->ordinal].planned = planned && pod_serves(p);
                        p->starts_s = 0;
                }
}

void node_delete(int node) {
        world.nodes[node].exists = false;
        for (struct app *a = world.apps; a < world.apps + APPS; a++)
                json_decref(TAKE_PTR(a->object));
        world.changed_s = world.now_s;
        for (struct pod *p = world.pods; p < world.pods + PODS; p++)
                if (p->app && p->node == node)
                        pod_remove(p);
}

static bool budget_allows(const struct pod *p) {
        if (p->app->budget != BUDGET_ONE || !is_ready(p))
                return p->app->budget != BUDGET_BLOCKS;
        for (int i = 0; i < p->app->wanted; i++)
                if (!is_ready(p->app->replicas[i].pod))
                        return false;
        return true;
}

bool node_evict(int node, bool planned) {
        bool empty = true;

        for (struct pod *p = world.pods; p < world.pods + PODS; p++) {
                if (!p->app || p->node != node || p->app->kind == APP_DAEMON)
                        continue;
                empty = false;
                if (p->deleted_s || !budget_allows(p))
                        continue;
                p->app->replicas[p->ordinal].planned = planned && pod_serves(p);
                pod_delete(p);
        }
        return empty;
}

static void step_node(int node) {
        struct node *n = &world.nodes[node];
        const bool ready =
                world.now_s >= n->reports_s || (n->ready && world.now_s < n->off_s + world.notice_s);

        n->on = world.now_s >= n->boots_s;
        if (ready != n->ready || (n->held && world.now_s >= n->released_s))
                world.changed_s = world.now_s;
        n->ready = ready;
        n->held &= world.now_s < n->released_s;
        if (n->held)
                node_evict(node, false);
}

/* ---- the scheduler and the kubelets ---- */

/* The replicas of an application have a required anti-affinity. */
static bool node_suits(const struct app *a, const struct replica *r, int node, bool now) {
        if (!world.nodes[node].exists || ((a->pinned || a->kind == APP_DAEMON) && node != r->home))
                return false;
        if (a->kind == APP_DAEMON)
                return true;
        for (const struct replica *other = a->replicas; other < a->replicas + REPLICAS; other++)
                if (other != r && other->pod && other->pod->node == node)
                        return false;
        return world.nodes[node].takes_pods && !(now && node_is_away(node));
}

bool replica_fits(const struct app *a, const struct replica *r, bool now) {
        for (int node = 0; node < NODES; node++)
                if (node_suits(a, r, node, now))
                        return true;
        return false;
}

static void schedule(struct pod *p) {
        const struct replica *r = &p->app->replicas[p->ordinal];

        if (!replica_fits(p->app, r, true)) {
                p->binds_s = 0;
                if (p->status.unschedulable)
                        return;
                p->status = (struct pod_status){ .unschedulable = true, .scheduled_s = world.now_s };
                touch(p);
                return;
        }
        if (!p->binds_s) /* the scheduler's back-off */
                p->binds_s = world.now_s + (p->status.unschedulable ? between(0, 10) : 0);
        if (world.now_s < p->binds_s)
                return;
        do /* a master in maintenance is the interesting choice */
                p->node = world.lock && one_in(2) ? world.lock->node : (int)between(0, NODES - 1);
        while (!node_suits(p->app, r, p->node, true));
        p->status = (struct pod_status){ .scheduled_s = world.now_s };
        touch(p);
}

static void set_status(struct pod *p, bool running, bool containers_ready, bool ready, int64_t started_s) {
        struct pod_status *s = &p->status;

        if (s->reported && s->running == running && s->containers_ready == containers_ready &&
            s->ready == ready && s->started_s == started_s)
                return;
        if (!s->reported || s->ready != ready)
                s->ready_s = world.now_s;
        if (!s->reported || s->containers_ready != containers_ready)
                s->containers_s = world.now_s;
        *s = (struct pod_status){ true,           running,
                                  ready,          containers_ready,
                                  false,          started_s,
                                  s->ready_s,     s->containers_s,
                                  s->scheduled_s, s->started_s == started_s ? s->sandbox_s : world.now_s };
        touch(p);
}

static void step_pod(struct pod *p) {
        const struct node *n = &world.nodes[p->node];
        bool ready, running;

        if (n->on && !p->starts_s)
                p->starts_s = world.now_s + between(1, 40);
        if (world.now_s < n->reports_s) {
                if (!n->ready && p->status.reported)
                        set_status(p, p->status.running, p->status.containers_ready, false,
                                   p->status.started_s);
                if (world.now_s > n->off_s + world.notice_s + TOLERATION_S && p->app->kind != APP_DAEMON)
                        pod_delete(p);
                return;
        }
        if (p->deleted_s) {
                if (world.now_s >= p->deleted_s + p->app->stop_s)
                        pod_remove(p);
                return;
        }
        running = world.now_s >= p->starts_s;
        p->app->replicas[p->ordinal].planned &= !pod_serves(p);
        ready = pod_serves(p) && (p->app->kind != APP_VAULT || p->active);
        set_status(p, running, ready, ready, running ? p->starts_s : 0);
        if (p->app->crashes && running && (world.now_s + p->ordinal) % CRASH_S == 0) {
                p->crashed = !p->crashed;
                p->status.containers_s = world.now_s;
                touch(p);
        }
}

/* ---- the controllers ---- */

static int count_ready(const struct app *a, int below) {
        int n = 0;

        for (int i = 0; i < below; i++)
                n += is_ready(a->replicas[i].pod);
        return n;
}

static void elect(struct app *a) {
        struct pod *candidate = a->replicas[between(0, a->wanted - 1)].pod;

        for (int i = 0; i < a->wanted; i++) {
                struct pod *p = a->replicas[i].pod;

                if (p && (p->active &= pod_serves(p)))
                        return;
        }
        if (pod_serves(candidate))
                candidate->active = true;
}

bool app_is_set(const struct app *a) {
        return a->kind == APP_SET || a->kind == APP_ORDERED;
}

int app_next_outdated(const struct app *a) {
        for (int i = a->wanted; i-- > a->partition;)
                if (a->replicas[i].pod && !a->replicas[i].pod->deleted_s &&
                    a->replicas[i].pod->revision != a->revision)
                        return i;
        return -1;
}

static void update(struct app *a) {
        const int next = app_next_outdated(a);
        const int64_t paused_s = a->pauses_s;
        bool pauses = false;

        a->pauses_s = 0;
        if (next < 0 && a->partition == 0 && a->current_revision != a->revision) {
                a->current_revision = a->revision;
                json_decref(TAKE_PTR(a->object));
        }
        for (int i = 0; next >= 0 && i < a->wanted; i++) {
                const struct pod *p = a->replicas[i].pod;

                if (p && a->parallel && i <= next)
                        continue;
                if (!is_ready(p))
                        return;
                pauses |= world.now_s < p->status.ready_s + a->pause_s;
        }
        if (pauses)
                a->pauses_s = paused_s ?: world.now_s;
        else if (next >= 0)
                pod_delete(a->replicas[next].pod);
}

static void control(struct app *a) {
        const bool is_whole = count_ready(a, a->wanted) == a->wanted;

        for (int i = NODES; i-- > 0;) {
                const struct replica *r = &a->replicas[i];
                const bool is_due = a->kind != APP_ORDERED || count_ready(a, i) == i;

                if (i < a->wanted && !r->pod && is_due && world.now_s >= r->gone_s + a->recreate_s &&
                    (a->kind != APP_DAEMON || world.nodes[i].exists))
                        pod_create(a, i);
                if (i >= a->wanted && r->pod && (is_whole || a->kind != APP_ORDERED))
                        pod_delete(r->pod);
        }
        if (world.now_s == a->rolls_back_s) {
                trace("app%d is rolled back", (int)(a - world.apps));
                a->revision--;
                json_decref(TAKE_PTR(a->object));
                world.changed_s = world.now_s;
        }
        update(a);
        if (a->kind == APP_VAULT)
                elect(a);
}

static bool is_shown_missing(const struct app *a, const struct pod *p) {
        if (!p) /* nothing says how many pods an operator wants */
                return a->kind != APP_OPERATOR;
        return p->deleted_s || !(a->kind == APP_VAULT ? p->status.running : p->status.ready);
}

static void observe(struct app *a) {
        for (struct replica *r = a->replicas; r < a->replicas + a->wanted; r++) {
                if (a->kind == APP_DAEMON && !world.nodes[r->home].exists)
                        continue;
                r->down_s = pod_serves(r->pod) ? 0 : r->down_s ?: world.now_s;
                r->shown_s = is_shown_missing(a, r->pod) ? r->shown_s ?: world.now_s : 0;
                if (r->down_s || r->shown_s || app_next_outdated(a) >= 0 ||
                    r->pod->status.started_s != r->pod->starts_s)
                        a->short_s = world.now_s;
        }
}

void cluster_step(void) {
        for (int node = 0; node < NODES; node++)
                step_node(node);
        for (struct pod *p = world.pods; p < world.pods + PODS; p++)
                if (p->app)
                        (p->node == NO_NODE ? schedule : step_pod)(p);
        for (struct app *a = world.apps; a < world.apps + world.n_apps; a++) {
                control(a);
                observe(a);
        }
}

/* ---- histories ---- */

static void create_app(struct app *a, int first_home) {
        const int offset = (int)between(0, NODES);

        *a = (struct app){ .kind = (enum app_kind)between(0, APP_KINDS - 1),
                           .wanted = one_in(2) ? 3 : (int)between(1, REPLICAS) };
        a->budget = one_in(12) ? BUDGET_BLOCKS : one_in(4) ? BUDGET_ONE : BUDGET_NONE;
        a->pinned = a->kind <= APP_OPERATOR && !one_in(3);
        a->start_s = a->kind == APP_VAULT ? between(1, 8) : between(5, one_in(3) ? 500 : 60);
        a->stop_s = between(1, one_in(4) ? 90 : 10);
        a->recreate_s = a->kind == APP_OPERATOR ? between(0, 12) : 0;
        a->parallel = a->kind == APP_SET && !one_in(3);
        a->min_ready_s = app_is_set(a) && !one_in(3) ? between(10, 120) : 0;
        a->pause_s = between(a->min_ready_s, 2 * a->min_ready_s);
        a->partition = app_is_set(a) && one_in(4);
        if (a->kind == APP_VAULT || a->kind == APP_DAEMON)
                a->wanted = a->kind == APP_VAULT ? 3 : NODES;
        for (int i = 0; i < NODES; i++)
                a->replicas[i].home =
                        a->kind == APP_DAEMON ? i : first_home + (offset + i) % (NODES - first_home);
        trace("app%d: kind %d, %d replicas, pinned %d, budget %d, parallel %d, partition %d, pause %d s",
              (int)(a - world.apps), (int)a->kind, a->wanted, a->pinned, (int)a->budget, a->parallel,
              a->partition, (int)a->pause_s);
}

void cluster_create(void) {
        const bool dedicated = one_in(4), skewed = one_in(3);

        world.notice_s = one_in(2) ? 4 : 50; /* with and without node failover */
        for (int i = 0; i < NODES; i++)
                world.nodes[i] =
                        (struct node){ .exists = true,
                                       .takes_pods = i >= MASTERS || !dedicated,
                                       .on = true,
                                       .ready = true,
                                       .skew_s = skewed && i < MASTERS ? between(-SKEW_S, SKEW_S) : 0 };
        world.n_apps = (int)between(1, APPS);
        for (int i = 0; i < world.n_apps; i++)
                create_app(&world.apps[i], dedicated ? MASTERS : 0);
}

static void begin_update(struct app *a) {
        a->revision++;
        a->rolls_back_s = one_in(2) ? world.now_s + between(1, 2 * (a->start_s + a->pause_s) + 60) : 0;
}

/* It also lacks a pod, so that a controller always seems about to act. */
static void begin_crashes(struct app *a) {
        a->crashes = true;
        a->quota_until_s = NEVER;
        for (struct replica *r = a->replicas; r < a->replicas + REPLICAS; r++)
                r->defect = DEFECT_NEVER_READY;
        if (a->replicas[a->wanted - 1].pod)
                pod_delete(a->replicas[a->wanted - 1].pod);
}

static void disturb_app(struct app *a) {
        const int ordinal = (int)between(0, a->wanted - 1), event = (int)between(0, 8);
        struct replica *r = &a->replicas[ordinal];

        if (a->kind == APP_DAEMON || (a->kind == APP_VAULT && event > 0))
                return;
        trace("app%d: event %d for replica %d", (int)(a - world.apps), event, ordinal);
        json_decref(TAKE_PTR(a->object));
        if (event == 0 && r->pod)
                pod_delete(r->pod);
        else if (event == 1 || event == 4)
                begin_update(a);
        else if (event == 2)
                a->wanted = (int)between(2, REPLICAS);
        else if (event >= 7 && a->kind == APP_ORDERED && a->wanted > 2 && a->replicas[0].pod) {
                a->wanted--; /* the surplus pod stays until that replica is back */
                pod_delete(a->replicas[0].pod);
        } else if (event == 3)
                r->defect = one_in(2) ? DEFECT_NEVER_READY : DEFECT_FLAPS;
        else if (event == 5 && (app_is_set(a) || a->kind == APP_DEPLOYMENT))
                a->quota_until_s = world.now_s + between(100, 3000);
        else if (event == 6 && app_is_set(a))
                begin_crashes(a);
        for (r = a->replicas + a->wanted; r < a->replicas + REPLICAS; r++)
                r->down_s = r->shown_s = 0;
}

void cluster_disturb(void) {
        const int node = (int)between(0, NODES - 1), event = (int)between(0, 10);

        world.changed_s = world.now_s;
        if (event <= 1) {
                trace("%s loses power", node_name(node));
                node_power_off(node, event == 0 ? between(5, 40) : between(60, 700), false);
        } else if (event == 2) {
                trace("another tool drains %s", node_name(node));
                world.nodes[node].held = true;
                world.nodes[node].released_s = world.now_s + between(30, 500);
        } else if (event == 3) {
                trace("the API fails");
                world.api_fails_until_s = world.now_s + between(3, one_in(4) ? 1200 : 25);
        } else
                disturb_app(&world.apps[between(0, world.n_apps - 1)]);
}

void cluster_move_pod(void) {
        const struct app *a = &world.apps[between(0, world.n_apps - 1)];

        if (!a->pinned && a->kind != APP_DAEMON && a->replicas[0].pod &&
            count_ready(a, a->wanted) == a->wanted) {
                trace("app%d-0 is deleted", (int)(a - world.apps));
                pod_delete(a->replicas[0].pod);
        }
}
