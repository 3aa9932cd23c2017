#include "agent/lifecycle/drain/rule.h"
#include <sys/param.h>

/* The deadlines of the reasons that only the wait's own limit ends. A node that is out is named first. */
constexpr int64_t UNTIL_RETURN = RULE_NO_DEADLINE - 1;
constexpr int64_t UNTIL_TURN = RULE_NO_DEADLINE - 2;

/* A removal or a ticket ends with its process, so it is renewed every few seconds. A master is silent while
 * it reboots. */
void rule_expire(struct rule_facts *f, struct rule_memory *m) {
        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                struct absence *a = &f->record.v[i];
                struct rule_sighting *seen = &m->sightings[i];
                const bool is_old = llabs(f->now_s - a->since_s) >= MAX(f->limit_s, RULE_LIMIT_S);
                const bool is_rewritten = seen->since_s != a->since_s;
                const int64_t seen_s = is_rewritten ? f->uptime_s : seen->uptime_s;
                bool is_silent;

                a->seen_s = MIN(f->now_s - f->uptime_s + seen_s, a->since_s + RULE_SKEW_S);
                is_silent = f->now_s - a->seen_s >= RULE_DOUBT_S;
                if (a->removal && is_silent)
                        a->out = false;
                /* Only now: to store that a removal has long been silent is no return. */
                a->has_moved = absence_is_back(a) ? is_rewritten || seen->out : a->out && !seen->out;
                *seen = (struct rule_sighting){ a->since_s, seen_s, a->out };
                if (*a->node && (is_old || (a->ticket && is_silent)))
                        absences_drop(&f->record, i);
                f->self.out |= a->out && absence_is_same(a, &f->self);
        }
}

static const struct absent_application *recorded(const struct rule_facts *f,
                                                 const struct rule_application *app) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];

        return survey_table_find(&f->record.applications, survey_application_text(&app->id, key));
}

static bool is_here(const struct rule_application *app) {
        return app->here + app->unready_here > 0;
}

struct judgment {
        const struct rule_facts *facts;
        struct rule_verdict latest;
        struct rule_verdict doubt; /* a replica that is expected only if something changes within seconds */
        bool has_departure;        /* a node with a common application has just left or returned */
};

static void propose(struct judgment *j, struct rule_verdict v, enum rule_reason reason, int64_t deadline_s) {
        v.reason = reason;
        v.deadline_s = deadline_s;
        if (deadline_s > j->latest.deadline_s)
                j->latest = v;
}

/* ---- other departures ---- */

/* A DaemonSet's pod serves its own node, and stays in a drain. So only the next node of the same sort waits.
 */
static bool concerns(const struct rule_facts *f, const struct rule_application *app,
                     const struct absence *a) {
        if (!*a->node || absence_is_same(a, &f->self))
                return false;
        if (app && app->daemon)
                return absence_is_back(a) && !a->batch == !f->self.batch;
        return true;
}

static bool is_ahead(const struct rule_facts *f, const struct absence *a) {
        if (!a->ticket || f->repairs || f->self.out)
                return false;
        return !f->self.ticket || a->ticket < f->self.ticket;
}

/* Judges the absences that have a pod of the application, and returns the last of those that are back. */
static const struct absence *judge_absences(struct judgment *j, const struct rule_application *app,
                                            int64_t slots) {
        const struct rule_facts *f = j->facts;
        const struct absence *back = NULL;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                const struct absence *a = &f->record.v[i];
                const struct rule_verdict v = { .application = app, .absence = a };
                const bool has_limit = a->batch || a->removal || f->limit_given;

                if (!(slots >> i & 1) || !concerns(f, app, a))
                        continue;
                j->has_departure |= a->has_moved;
                if (a->out)
                        propose(j, v, RULE_OUT, has_limit ? UNTIL_RETURN : RULE_NO_DEADLINE);
                else if (is_ahead(f, a))
                        propose(j, v, RULE_QUEUED, UNTIL_TURN);
                else if (!a->ticket && (!back || a->since_s > back->since_s))
                        back = a;
        }
        return back;
}

/* A replica may have been missing for hours of planned work, so its limit counts from the node's return. */
static void judge_return(struct judgment *j, struct rule_verdict v, int64_t before) {
        const struct rule_application *app = v.application;
        const int64_t deadline_s = v.absence->since_s + j->facts->limit_s;
        int64_t needed = MIN(before, app->wanted);
        const bool may_fit = j->facts->node_away || !v.absence->removal;

        if (app->stale)
                propose(j, v, RULE_STALE, deadline_s);
        v.wanted = app->by_pods ? before : 0;
        if (app->by_pods && app->listed && app->pods < before)
                propose(j, v, RULE_SHORT, MIN(deadline_s, v.absence->seen_s + RULE_RECREATE_S));
        if (app->over_quota && app->listed && app->pods < needed) { /* only the operator can change that */
                propose(j, v, RULE_SHORT, MIN(deadline_s, v.absence->seen_s + RULE_DOUBT_S));
                needed = app->pods;
        }
        if (app->ready >= needed || app->ready + app->unready_here >= app->wanted)
                return;
        if (may_fit || app->ready + app->unschedulable < needed)
                propose(j, v, RULE_SHORT, deadline_s);
}

/* ---- the present state ---- */

/* A large Deployment is short most of the time. A database may shard its data, so each replica counts. */
static bool is_at_risk(const struct rule_facts *f, const struct rule_application *app) {
        if (f->repairs || app->sibling || app->daemon)
                return false;
        if (app->stateful)
                return true;
        return app->here > 0 && app->ready < app->wanted && 2 * (app->ready - app->here) <= app->wanted;
}

/* Checks whether most pods are unready by design, as Vault's are. Such a replica is back once it runs. */
static bool has_standbys(const struct rule_facts *f, const struct rule_application *app) {
        const struct absent_application *known = recorded(f, app);

        if (app->ready == 0 || 2 * app->ready > app->wanted)
                return false;
        /* The work recreates one old standby after the other, so the record has to remember them. */
        return (known && known->slots && known->standbys) ||
               (app->standby_s && f->now_s - app->standby_s >= f->limit_s);
}

/* Checks whether a controller or the scheduler may be about to act. */
static bool is_unsettled(const struct rule_facts *f, const struct rule_verdict *v) {
        const struct rule_application *app = v->application;

        if (app->pods < app->wanted || app->updating)
                return true;
        /* It does not matter how long the pod has waited for that node. */
        return app->unschedulable > 0 && v->absence && f->now_s - v->absence->seen_s < RULE_RECREATE_S;
}

static void judge_replicas(struct judgment *j, struct rule_verdict v) {
        const struct rule_application *app = v.application;
        const struct rule_facts *f = j->facts;
        const bool standbys = has_standbys(f, app);
        const bool serves = rule_serves(app);

        if (!app->listed || !is_at_risk(f, app))
                return;
        if (is_unsettled(f, &v))
                j->doubt = v;
        for (enum replica_state state = 0; state < REPLICA_STATES; state++) {
                const struct missing_replica *replica = &app->missing[state];
                const bool is_standby = state == REPLICA_UNREADY && standbys;
                const bool has_no_node = state == REPLICA_UNSCHEDULABLE && !f->node_away;
                /* judge_return() does not see a standby, because it counts the ready pods. */
                const int64_t since_s = MAX(replica->since_s, standbys && v.absence ? v.absence->since_s : 0);

                /* Without a ready pod there is no majority to keep, unless a standby is about to lead. */
                if (!replica->since_s || (!serves && state == REPLICA_UNREADY))
                        continue;
                v.pod = replica->pod;
                if (serves && !is_standby && !has_no_node)
                        propose(j, v, RULE_SHORT, since_s + f->limit_s);
                else if (f->now_s - since_s < f->limit_s)
                        j->doubt = v;
        }
}

static void judge_application(struct judgment *j, const struct rule_application *app) {
        const struct rule_facts *f = j->facts;
        const struct absent_application *known = recorded(f, app);
        struct rule_verdict v = { .application = app };

        v.absence = judge_absences(j, app, (known ? known->slots : 0) | app->slots);
        if (v.absence)
                judge_return(j, v, known ? known->ready_before : 0);
        judge_replicas(j, v);
        /* The update deletes its next pod by then, and that pod is the next reason to wait. */
        if (app->resumes_s && is_at_risk(f, app))
                propose(j, v, RULE_SHORT, app->resumes_s + RULE_SKEW_S);
}

bool rule_needs_pods(const struct rule_facts *f, const struct rule_application *app) {
        const struct absent_application *known = recorded(f, app);
        bool was_removed = false; /* then a pod may no longer fit */

        for (size_t i = 0; known && i < ABSENCE_SLOTS; i++)
                was_removed |= (known->slots >> i & 1) && f->record.v[i].removal;
        /* A StatefulSet's status counts terminating and surplus pods as ready. */
        return app->by_pods || app->stateful || is_at_risk(f, app) ||
               ((was_removed || *app->refusal) && app->ready < app->wanted);
}

bool rule_admits(const struct rule_facts *f, const struct rule_application *app, bool drains_several) {
        struct judgment j = { .facts = f };

        if (drains_several && !app->daemon && 2 * (app->here + app->unready_here) >= app->ready)
                return false;
        judge_application(&j, app);
        if (j.doubt.application && !j.doubt.absence)
                return false;
        return j.latest.deadline_s <= f->now_s || j.latest.absence;
}

/* ---- the verdict ---- */

/* Only a pod itself shows that a controller without a status wants it, so its deletion leaves no trace. */
static void judge_deletion(struct judgment *j, struct rule_memory *m, const struct rule_application *app) {
        if (app->pods < m->terminating.pods && !memcmp(&app->id, &m->terminating.id, sizeof app->id))
                j->doubt = (struct rule_verdict){ .application = app, .wanted = m->terminating.pods };
        if (app->by_pods && app->missing[REPLICA_TERMINATING].since_s && is_at_risk(j->facts, app))
                m->terminating = (struct rule_deletion){ app->id, app->pods };
}

/* Each application has its own seconds of doubt, and the verdict names the one that has changed last. */
static void judge_all(struct judgment *j, struct rule_memory *m) {
        const struct rule_facts *f = j->facts;
        struct rule_verdict doubt = { 0 };
        int64_t doubt_s = 0, deadline_s;

        for (size_t i = 0; i < f->applications.n; i++) {
                const struct rule_application *app = f->applications.v[i];
                int64_t changed_s;
                bool is_short;

                if (!is_here(app) && !app->sibling) /* its node is postponed */
                        continue;
                j->doubt = (struct rule_verdict){ 0 };
                judge_application(j, app);
                judge_deletion(j, m, app);
                is_short = j->doubt.application || (app->ready < app->wanted && is_at_risk(f, app));
                changed_s = deadline_watch(&m->deadline, f, app, is_short, has_standbys(f, app));
                if (j->doubt.application && changed_s >= doubt_s) {
                        doubt = j->doubt;
                        doubt_s = changed_s;
                }
        }
        deadline_s = deadline_of_doubt(&m->deadline, f, doubt_s, j->has_departure);
        if (doubt.application)
                propose(j, doubt, RULE_SHORT, deadline_s);
}

/* Nothing is known, so every absence may concern this node. */
static void judge_failure(struct judgment *j, struct rule_memory *m) {
        const struct rule_facts *f = j->facts;
        const struct absence *back = judge_absences(j, NULL, -1);
        const struct rule_verdict v = { 0 };

        propose(j, v, RULE_API_FAILS, deadline_of_failure(&m->deadline, f));
        if (back)
                propose(j, v, RULE_API_FAILS, back->since_s + f->limit_s);
}

struct rule_verdict rule_decide(const struct rule_facts *f, struct rule_memory *m) {
        struct judgment j = { .facts = f };
        struct rule_verdict *v = &j.latest;

        deadline_begin(&m->deadline, f);
        if (!f->api_fails)
                judge_all(&j, m);
        else if (!f->repairs)
                judge_failure(&j, m);
        deadline_settle(&m->deadline, f, j.has_departure, v);
        v->queues = v->absence && v->deadline_s != RULE_NO_DEADLINE && !f->self.out && !f->api_fails;
        return deadline_is_old(&m->deadline, f, v) ? (struct rule_verdict){ 0 } : *v;
}

/* ---- the record ---- */

/* A node may leave at its limit while a replica recovers. That one must not count as the one that it takes.
 */
static int64_t ready_to_expect(const struct rule_facts *f, const struct rule_application *app) {
        struct judgment j = { .facts = f };

        judge_replicas(&j, (struct rule_verdict){ .application = app });
        return MAX(app->ready, app->here) + (j.latest.deadline_s > f->now_s && !has_standbys(f, app));
}

static void enter_application(struct rule_facts *f, const struct rule_application *app, int64_t bit) {
        const bool out = f->self.out;
        struct absences *all = &f->record;
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        struct absent_application *known = survey_table_ensure(
                &all->applications, survey_application_text(&app->id, key), sizeof *known);
        int64_t before = 0;

        if (!known)
                return;
        /* The count stays for the pods that a node has taken and not yet given back. */
        for (size_t i = 0; i < ABSENCE_SLOTS; i++)
                if ((known->slots >> i & 1) && (!out || all->v[i].out))
                        before = known->ready_before;
        if (out)
                before = MAX(before, ready_to_expect(f, app));
        *known = (struct absent_application){ app->id, app->family,  known->slots | bit,
                                              before,  app->by_pods, has_standbys(f, app) };
}

bool rule_enter(struct rule_facts *f) {
        bool needed = false;
        int64_t bit;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++)
                needed |= absence_is_same(&f->record.v[i], &f->self);
        for (size_t i = 0; i < f->applications.n; i++)
                needed |= is_here(f->applications.v[i]);
        if (!needed)
                return false;
        bit = absences_enter(&f->record, &f->self);
        for (size_t i = 0; bit && i < f->applications.n; i++)
                if (is_here(f->applications.v[i]))
                        enter_application(f, f->applications.v[i], bit);
        return bit != 0;
}
