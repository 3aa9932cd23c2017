#include "agent/lifecycle/drain/deadline.h"
#include "agent/lifecycle/drain/rule.h"
#include <sys/param.h>

static int64_t wall_time(const struct rule_facts *f, int64_t uptime_s) {
        return f->now_s - f->uptime_s + uptime_s;
}

static void renew(struct deadline_memory *m, const struct rule_facts *f) {
        m->renewed_s = f->uptime_s;
        m->printed_s = m->failing_s = 0;
}

void deadline_begin(struct deadline_memory *m, const struct rule_facts *f) {
        if (f->uptime_s - m->asked_s > RULE_PAUSE_S)
                renew(m, f);
        m->asked_s = f->uptime_s;
}

/* ---- the changes of each application ---- */

static uint64_t mix(uint64_t hash, int64_t value) {
        return hash * 65599 + (uint64_t)value;
}

static uint64_t id_of(const struct rule_application *app) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        uint64_t id = 1;

        for (const char *c = survey_application_text(&app->id, key); *c; c++)
                id = mix(id, *c);
        return id;
}

/* Without a ready pod there is no majority to keep, so the details do not matter. */
static uint64_t digest_of(const struct rule_facts *f, const struct rule_application *app) {
        const int64_t values[] = { app->wanted,    app->ready,      app->pods,   app->updating,
                                   app->resumes_s, app->over_quota, f->node_away };
        uint64_t digest = 1;

        if (!rule_serves(app))
                return digest;
        for (size_t i = 0; i < ARRAY_SIZE(values); i++)
                digest = mix(digest, values[i]);
        for (enum replica_state state = 0; state < REPLICA_STATES; state++)
                digest = mix(digest, app->missing[state].since_s);
        return digest;
}

static struct deadline_watch *find_watch(struct deadline_memory *m, uint64_t id) {
        for (size_t i = 0; i < m->n_watches; i++)
                if (m->watches[i].id == id)
                        return &m->watches[i];
        return NULL;
}

static struct deadline_watch *add_watch(struct deadline_memory *m, uint64_t id) {
        const size_t i = m->n_watches < DEADLINE_WATCHES ? m->n_watches++ : id % DEADLINE_WATCHES;

        m->watches[i] = (struct deadline_watch){ .id = id };
        return &m->watches[i];
}

int64_t deadline_watch(struct deadline_memory *m, const struct rule_facts *f,
                       const struct rule_application *app, bool is_short, bool has_standbys) {
        const uint64_t id = id_of(app), digest = is_short ? digest_of(f, app) : 0;
        struct deadline_watch *w = find_watch(m, id);

        if (!w && !is_short)
                return 0;
        w = w ?: add_watch(m, id);
        /* A pod without a readiness probe is ready for a moment at each restart, which is no recovery. */
        if (2 * app->ready > app->wanted || has_standbys)
                w->is_broken = false;
        if (digest && digest != w->digest) {
                m->printed_s = 0;
                w->changed_s = w->is_broken ? w->changed_s : f->uptime_s;
        }
        w->digest = digest;
        w->is_broken |= !rule_serves(app);
        return wall_time(f, w->changed_s);
}

int64_t deadline_of_doubt(struct deadline_memory *m, const struct rule_facts *f, int64_t changed_s,
                          bool has_departure) {
        if (has_departure || m->failing_s)
                renew(m, f);
        return MAX(changed_s, wall_time(f, m->renewed_s)) + RULE_DOUBT_S;
}

/* Nothing is known, so the last verdict stays. */
int64_t deadline_of_failure(struct deadline_memory *m, const struct rule_facts *f) {
        m->failing_s = m->failing_s ?: f->uptime_s;
        return wall_time(f, MAX(m->failing_s + RULE_API_S, m->printed_s));
}

/* ---- the deadline of the verdict ---- */

/* The record may change by itself: it forgets which pods are standbys, or a ticket appears late. A replica
 * that has not changed is no reason to wait longer, and a ticket only before the deadline. */
static void keep_printed(const struct deadline_memory *m, const struct rule_facts *f,
                         struct rule_verdict *v) {
        if (!m->printed_s || v->reason == RULE_OUT || f->api_fails)
                return;
        if (v->pod || f->uptime_s >= m->printed_s)
                v->deadline_s = MIN(v->deadline_s, wall_time(f, m->printed_s));
}

/* A tenant can make pods fail again and again, and a wrong clock can date them in the future. But each
 * departure of another node gives its replicas the whole limit, however many came first. */
static void apply_limit(struct deadline_memory *m, const struct rule_facts *f, bool has_departure,
                        struct rule_verdict *v) {
        if (has_departure || f->uptime_s - m->waited_s > RULE_PAUSE_S)
                m->begun_s = 0;
        if (v->deadline_s > f->now_s) {
                m->begun_s = m->begun_s ?: f->uptime_s;
                m->waited_s = f->uptime_s;
        }
        v->limit_s = wall_time(f, m->begun_s) + f->limit_s;
        if (m->begun_s && v->deadline_s != RULE_NO_DEADLINE)
                v->deadline_s = MIN(v->deadline_s, v->limit_s);
}

void deadline_settle(struct deadline_memory *m, const struct rule_facts *f, bool has_departure,
                     struct rule_verdict *v) {
        const bool has_passed = m->printed_s <= f->uptime_s; /* it then holds for the next call too */

        keep_printed(m, f, v);
        apply_limit(m, f, has_departure, v);
        v->waits = v->deadline_s > f->now_s;
        if (v->waits && v->deadline_s != RULE_NO_DEADLINE)
                m->printed_s = f->uptime_s + v->deadline_s - f->now_s;
        else if (v->waits || !has_passed)
                m->printed_s = 0;
}

bool deadline_is_old(const struct deadline_memory *m, const struct rule_facts *f,
                     const struct rule_verdict *v) {
        if (m->begun_s)
                return v->deadline_s < wall_time(f, m->begun_s);
        return !v->absence || v->deadline_s < v->absence->since_s;
}
