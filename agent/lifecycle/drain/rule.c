#include "agent/lifecycle/drain/rule.h"
#include <sys/param.h>

/* A removal or a ticket ends with its process, so it is renewed every few seconds. Its silence is measured by
 * this node's own clock. A master is silent while it reboots. */
void rule_expire(struct rule_facts *f, struct rule_memory *m) {
        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                struct absence *a = &f->record.v[i];
                const int64_t age_s = llabs(f->now_s - a->since_s); /* its clock may be ahead */
                bool silent;

                if (m->renewals[i].since_s != a->since_s)
                        m->renewals[i].seen_s = f->uptime_s;
                m->renewals[i].since_s = a->since_s;
                silent = f->uptime_s - m->renewals[i].seen_s >= RULE_DOUBT_S || age_s >= RULE_PAUSE_S;
                if (a->removal && silent)
                        a->out = false;
                if (*a->node && ((a->ticket && silent) || age_s >= MAX(f->limit_s, (int64_t)RULE_LIMIT_S)))
                        absences_drop(&f->record, i);
                f->self.out |= a->out && absence_is_same(a, &f->self);
        }
}

/* 0.6.0 would erase a second absence when it renews its own, so every application waits for it. */
static bool awaits_legacy(const struct rule_facts *f) {
        return f->record.legacy && f->record.v[0].out && !f->self.out;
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
        const struct rule_memory *memory;
        struct rule_verdict latest;
        struct rule_verdict doubt; /* a replica that is expected only if something changes within seconds */
        unsigned doubts;
        bool is_due;  /* the printed deadline has come, so no new ticket or doubt extends the wait */
        uint64_t out; /* the slots that share an application */
        int64_t returned_s;
};

static void propose(struct judgment *j, struct rule_verdict v, enum rule_reason reason, int64_t deadline_s) {
        v.reason = reason;
        v.deadline_s = deadline_s;
        if (deadline_s > j->latest.deadline_s)
                j->latest = v;
}

static void doubt(struct judgment *j, struct rule_verdict v) {
        j->doubt = v;
        j->doubts++;
}

/* ---- other departures ---- */

/* Judges the absences that have a pod of the application, and returns the last of those that are back. A
 * DaemonSet's pod serves its own node, and stays in a drain. So only the next node of the same sort waits. */
static const struct absence *judge_absences(struct judgment *j, const struct rule_application *app,
                                            int64_t slots) {
        const struct rule_facts *f = j->facts;
        const struct absence *back = NULL;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++) {
                const struct absence *a = &f->record.v[i];
                const struct rule_verdict v = { .application = app, .absence = a };
                const bool is_daemon = app && app->daemon;
                const bool is_first = a->ticket && (!f->self.ticket || a->ticket < f->self.ticket);

                if (!(slots >> i & 1) || !*a->node || absence_is_same(a, &f->self))
                        continue;
                if (is_daemon && (!absence_is_back(a) || !a->batch != !f->self.batch))
                        continue;
                j->out |= (uint64_t)a->out << i;
                if (a->out) /* the wait's own limit applies to all but a master */
                        propose(j, v, RULE_OUT, INT64_MAX - (a->batch || a->removal || f->limit_given));
                else if (is_first && !j->is_due && !f->repairs && !f->self.out)
                        propose(j, v, RULE_QUEUED, INT64_MAX - 2);
                else if (!a->ticket && (!back || a->since_s > back->since_s))
                        back = a;
        }
        j->returned_s = MAX(j->returned_s, back ? back->since_s : 0);
        return back;
}

/* A replica may have been missing for hours of planned work, so its limit counts from the node's return. */
static void judge_return(struct judgment *j, struct rule_verdict v, int64_t before) {
        const struct rule_application *app = v.application;
        const int64_t needed = MIN(before, app->wanted), limit_s = j->facts->limit_s;
        const bool may_fit = j->facts->node_away || !v.absence->removal;

        if (app->stale)
                propose(j, v, RULE_STALE, v.absence->since_s + limit_s);
        v.wanted = app->by_pods ? before : 0;
        if (app->by_pods && app->listed && app->pods < before)
                propose(j, v, RULE_SHORT, v.absence->since_s + MIN(limit_s, (int64_t)RULE_RECREATE_S));
        if (app->ready >= needed || app->ready + app->unready_here >= app->wanted)
                return;
        if (may_fit || app->ready + app->unschedulable < needed)
                propose(j, v, RULE_SHORT, v.absence->since_s + limit_s);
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

static void judge_replicas(struct judgment *j, struct rule_verdict v) {
        const struct rule_application *app = v.application;
        const struct rule_facts *f = j->facts;
        const bool standbys = has_standbys(f, app);

        if (!app->listed || !is_at_risk(f, app))
                return;
        if (app->pods < app->wanted || (app->updating && app->ready >= app->wanted))
                doubt(j, v);
        /* However long the pod has waited for that node, the scheduler may be about to place it. */
        if (app->unschedulable > 0 && v.absence && f->now_s - v.absence->since_s < RULE_PAUSE_S)
                doubt(j, v);
        for (enum replica_state state = 0; state < REPLICA_STATES; state++) {
                const struct missing_replica *replica = &app->missing[state];
                const bool is_standby = state == REPLICA_UNREADY && standbys;
                const bool has_no_node = state == REPLICA_UNSCHEDULABLE && !f->node_away;
                /* judge_return() does not see a standby, because it counts the ready pods. */
                const int64_t since_s = MAX(replica->since_s, standbys && v.absence ? v.absence->since_s : 0);

                /* Without a ready pod, there is no majority to keep, unless a standby is about to take over.
                 */
                if (!replica->since_s || (app->ready == 0 && state == REPLICA_UNREADY))
                        continue;
                v.pod = replica->pod;
                if (app->ready > 0 && !is_standby && !has_no_node)
                        propose(j, v, RULE_SHORT, since_s + f->limit_s);
                else if (f->now_s - since_s < f->limit_s)
                        doubt(j, v);
        }
}

static void judge_application(struct judgment *j, const struct rule_application *app) {
        const struct rule_facts *f = j->facts;
        const struct absent_application *known = recorded(f, app);
        struct rule_verdict v = { .application = app };

        if (!is_here(app) && !app->sibling) /* its node is postponed */
                return;
        v.absence = judge_absences(j, app, (known ? known->slots : 0) | app->slots | awaits_legacy(f));
        if (v.absence)
                judge_return(j, v, known ? known->ready_before : 0);
        judge_replicas(j, v);
        if (app->pods < j->memory->terminating.pods &&
            !memcmp(&app->id, &j->memory->terminating.id, sizeof app->id))
                propose(j, v, RULE_SHORT,
                        f->now_s + j->memory->terminating.seen_s + RULE_DOUBT_S - f->uptime_s);
}

bool rule_needs_pods(const struct rule_facts *f, const struct rule_application *app) {
        const struct absent_application *known = recorded(f, app);
        bool was_removed = false; /* then a pod may no longer fit */

        for (size_t i = 0; known && i < ABSENCE_SLOTS; i++)
                was_removed |= (known->slots >> i & 1) && f->record.v[i].removal;
        /* A StatefulSet's status counts terminating and surplus pods as ready. */
        return app->by_pods || app->stateful || is_at_risk(f, app) ||
               (was_removed && app->ready < app->wanted);
}

bool rule_admits(const struct rule_facts *f, const struct rule_application *app, bool drains_several) {
        struct judgment j = { .facts = f, .memory = &(struct rule_memory){ 0 } };

        if (drains_several && !app->daemon && 2 * (app->here + app->unready_here) >= app->ready)
                return false;
        judge_application(&j, app);
        return (j.latest.deadline_s <= f->now_s || j.latest.absence) && (j.doubts == 0 || j.doubt.absence);
}

/* ---- the limits ---- */

/* Nothing is known, so the last verdict stays, and every absence may concern this node. */
static void judge_failure(struct judgment *j, struct rule_memory *m, int64_t offset_s) {
        const struct rule_facts *f = j->facts;
        const struct absence *back = judge_absences(j, NULL, -1);

        m->doubts = 0; /* their seconds begin again when the pods can be seen */
        m->failing_s = m->failing_s ?: f->uptime_s;
        propose(j, (struct rule_verdict){ 0 }, RULE_API_FAILS,
                offset_s + MAX(m->failing_s + RULE_API_S, m->deadline_s));
        if (back)
                propose(j, (struct rule_verdict){ 0 }, RULE_API_FAILS, back->since_s + f->limit_s);
}

static void judge_all(struct judgment *j, struct rule_memory *m, int64_t offset_s) {
        const struct rule_facts *f = j->facts;

        j->is_due = m->waited_s == m->asked_s && m->deadline_s && f->uptime_s >= m->deadline_s;
        for (size_t i = 0; i < f->applications.n; i++) {
                const struct rule_application *app = f->applications.v[i];

                judge_application(j, app);
                if (app->by_pods && app->missing[REPLICA_TERMINATING].since_s + f->limit_s > f->now_s &&
                    is_at_risk(f, app))
                        m->terminating = (typeof(m->terminating)){ app->id, app->pods, f->uptime_s };
        }
        if (j->latest.deadline_s >= f->now_s + RULE_DOUBT_S || (j->doubts > m->doubts && !j->is_due))
                m->doubt_s = f->uptime_s;
        if (j->doubts > 0)
                propose(j, j->doubt, RULE_SHORT, offset_s + m->doubt_s + RULE_DOUBT_S);
        m->doubts = j->doubts;
        m->failing_s = 0;
        /* Each departure of another node gives its replicas the whole limit, however many came first. */
        if (j->out != m->out || j->returned_s > m->returned_s)
                m->begun_s = 0;
        m->out = j->out;
        for (const struct absence *a = f->record.v; a < f->record.v + ABSENCE_SLOTS; a++)
                m->returned_s = MAX(m->returned_s, absence_is_back(a) ? a->since_s : 0);
}

struct rule_verdict rule_decide(const struct rule_facts *f, struct rule_memory *m) {
        const int64_t offset_s = f->now_s - f->uptime_s;
        struct judgment j = { .facts = f, .memory = m };
        struct rule_verdict *v = &j.latest;

        if (f->uptime_s - m->asked_s > RULE_PAUSE_S) {
                m->doubts = 0;
                m->failing_s = m->deadline_s = 0;
        }
        if (f->uptime_s - m->waited_s > RULE_PAUSE_S)
                m->begun_s = 0;
        if (!f->api_fails)
                judge_all(&j, m, offset_s);
        else if (!f->repairs)
                judge_failure(&j, m, offset_s);
        m->asked_s = f->uptime_s;
        if (v->deadline_s > f->now_s) {
                m->begun_s = m->begun_s ?: f->uptime_s;
                m->waited_s = f->uptime_s;
        }
        /* A tenant can make pods fail again and again, and a wrong clock can date them in the future. */
        if (m->begun_s && v->deadline_s != INT64_MAX)
                v->deadline_s = MIN(v->deadline_s, offset_s + m->begun_s + f->limit_s);
        v->waits = v->deadline_s > f->now_s;
        v->queues = v->absence && v->deadline_s != INT64_MAX && !f->self.out && !f->api_fails &&
                    !awaits_legacy(f);
        /* An old failure is not worth a warning. */
        if (m->begun_s ? v->deadline_s < offset_s + m->begun_s
                       : !v->absence || v->deadline_s < v->absence->since_s)
                *v = (struct rule_verdict){ 0 };
        m->deadline_s = v->deadline_s == INT64_MAX ? 0 : v->deadline_s - offset_s;
        return *v;
}

/* ---- the record ---- */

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
                before = MAX(before, MAX(app->ready, app->here));
        *known = (struct absent_application){ app->id, app->family,  known->slots | bit,
                                              before,  app->by_pods, has_standbys(f, app) };
}

bool rule_enter(struct rule_facts *f) {
        bool needed = false, only_daemons = true;
        int64_t bit;

        for (size_t i = 0; i < ABSENCE_SLOTS; i++)
                needed |= absence_is_same(&f->record.v[i], &f->self);
        for (size_t i = 0; i < f->applications.n; i++) {
                needed |= is_here(f->applications.v[i]);
                only_daemons &= ((const struct rule_application *)f->applications.v[i])->daemon;
        }
        if (!needed || (awaits_legacy(f) && only_daemons))
                return false;
        if (awaits_legacy(f)) /* the limit has passed, and that node could not record its return any more */
                f->record.v[0].out = false;
        bit = absences_enter(&f->record, &f->self);
        for (size_t i = 0; bit && i < f->applications.n; i++)
                if (is_here(f->applications.v[i]))
                        enter_application(f, f->applications.v[i], bit);
        return bit != 0;
}
