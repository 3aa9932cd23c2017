#include "agent/lifecycle/drain/sequence.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/text.h"
#include <errno.h>
#include <sys/param.h>

constexpr int64_t SECOND_US = 1000000;
/* A pause lasts this many times as long as the survey, so that a wait uses little of the API server. */
constexpr int REST_FACTOR = 4;
constexpr int64_t REST_MAX_US = 8 * SECOND_US;
constexpr int64_t RETRY_US = 2 * SECOND_US;
constexpr int RETRY_PAUSE_MS = 50;
constexpr int64_t TIMEOUT_MAX_US = SECOND_US * 24 * 3600;

enum { RENEW_S = 60, RENEW_SOON_S = 5 }; /* the second is for a removal or a ticket: see rule_expire() */
enum { CLOSE_S = 60 };

int sequence_parse_timeout(const char *text, int64_t *ret_us, struct error *e) {
        uint64_t us;

        if (!text)
                return 0;
        if (duration_parse(text, &us) < 0 || us > TIMEOUT_MAX_US)
                return error_set(e, EXIT_INPUT,
                                 "--application-timeout: invalid duration \"%.60s\": expected a value from 0 "
                                 "to 24h, such as 30m",
                                 text);
        *ret_us = MAX((int64_t)us, SEQUENCE_NO_WAIT_US); /* 0 stands for the default */
        return 0;
}

/* An invalid record counts as none, because it would never expire. One of a newer format is rejected with
 * -EPROTO, because it may name nodes that are out. */
static int load(const struct etcd_client *etcd, struct absences *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(etcd, ABSENCE_KEY, &v, e);

        if (r < 0 || !v.data)
                return r;
        r = absences_parse(v.data, v.size, ret);
        if (r < 0)
                absences_done(ret);
        if (r == -EPROTO)
                return error_file(
                        e, r, NULL,
                        "cannot tell which nodes are out of service, because a newer release wrote the "
                        "etcd key " ABSENCE_KEY ". Upgrade triarch on this node");
        ret->revision = v.revision;
        return r == -ENOMEM ? error_memory(e) : 0;
}

static int store(const struct etcd_client *etcd, const struct absences *all, struct error *e) {
        CLEANUP(freep) char *text = absences_render(all);
        int r;

        if (!text)
                return error_memory(e);
        r = etcd_put_if(etcd, ABSENCE_KEY, all->revision, text, strlen(text), e);
        if (r == 0)
                return error_file(e, -EAGAIN, NULL, "another node has just left or returned");
        return r < 0 ? r : 0;
}

/* ---- asking the rule ---- */

static void facts_done(struct rule_facts *f) {
        absences_done(&f->record);
        survey_table_done(&f->applications);
}

static int begin_facts(const struct sequence *s, struct rule_facts *f, struct error *e) {
        struct timespec now;
        int r = load(s->etcd, &f->record, e);

        clock_gettime(CLOCK_REALTIME, &now);
        f->now_s = now.tv_sec;
        /* Both clocks change their second together, so that a printed deadline does not flicker. */
        f->uptime_s = f->now_s - (now.tv_sec * SECOND_US + now.tv_nsec / 1000 - monotonic_us()) / SECOND_US;
        f->limit_s = s->timeout_us ? s->timeout_us / SECOND_US : RULE_LIMIT_S;
        f->limit_given = s->timeout_us || s->removal;
        f->repairs = s->repairs;
        f->self = (struct absence){
                .batch = s->batch, .removal = s->removal, .ticket = s->memory->ticket, .since_s = f->now_s
        };
        snprintf(f->self.node, sizeof f->self.node, "%s", s->nodes[0].name);
        return r;
}

static void describe(const struct rule_verdict *v, const char *failure, char *out, size_t size) {
        const struct rule_application *app = v->application;
        char name[SURVEY_APPLICATION_TEXT_SIZE] = "applications";

        if (app)
                survey_application_text(&app->id, name);
        if (v->reason == RULE_OUT)
                snprintf(out, size, "%s is not back in service yet, and it also runs %s", v->absence->node,
                         name);
        else if (v->reason == RULE_QUEUED)
                snprintf(out, size, "%s also runs on %s, which has waited longer", name, v->absence->node);
        else if (v->reason == RULE_STALE)
                snprintf(out, size, "%s has not restarted on %s since the reboot", name, v->absence->node);
        else if (!app)
                snprintf(out, size, "%.800s", failure);
        else
                snprintf(out, size, "%s has %lld of %lld pods ready", name, (long long)app->ready,
                         (long long)MAX(app->wanted, v->wanted));
        if (v->reason == RULE_SHORT && v->absence)
                text_append(out, size, " after the work on %s", v->absence->node);
        if (v->pod)
                text_append(out, size, ", and %s is still recovering", v->pod);
        else if (v->reason == RULE_SHORT && app->updating)
                text_append(out, size, ", and its update is about to replace another one");
        if (v->reason == RULE_SHORT && *app->refusal && app->pods < app->wanted)
                text_append(out, size, ", and cannot create a pod: %s", app->refusal);
}

static const char *clock_text(int64_t s, char out[TIME_TEXT_SIZE]) {
        return time_text((struct timespec){ .tv_sec = s }, out) + strlen("2000-01-01T");
}

/* Names the limit too, unless it is close, because only the limit holds whatever the pods do. */
static void describe_deadline(const struct rule_verdict *v, char *out, size_t size) {
        char deadline[TIME_TEXT_SIZE], limit[TIME_TEXT_SIZE];

        if (v->limit_s - v->deadline_s < CLOSE_S)
                text_append(out, size, " (until %.8s UTC at most)", clock_text(v->limit_s, limit));
        else
                text_append(out, size, " (until %.8s UTC at most, or %.8s if pods change)",
                            clock_text(v->deadline_s, deadline), clock_text(v->limit_s, limit));
}

/* A broken API may be the reason for the work, so a failed survey ends in a warning. */
static struct rule_verdict ask(const struct sequence *s, struct rule_facts *f) {
        struct sequence_memory *m = s->memory;
        struct error failure = { 0 };
        struct rule_verdict v;
        int r;

        rule_expire(f, &m->rule);
        r = replicas_survey(s->kube, s->nodes, s->n_nodes, f, &failure);
        f->api_fails = r == -EAGAIN;
        v = rule_decide(f, &m->rule);
        describe(&v, failure.message, m->reason, sizeof m->reason);
        if (!v.waits && (v.reason != RULE_NONE || r < 0) && !m->warned)
                snprintf(m->warning, sizeof m->warning, "%.63s no longer waits for applications: %s",
                         f->self.node, m->reason);
        m->warned = !v.waits && (v.reason != RULE_NONE || r < 0);
        if (v.waits && v.deadline_s != RULE_NO_DEADLINE)
                describe_deadline(&v, m->reason, sizeof m->reason);
        return v;
}

bool sequence_preview(struct kube *k, const struct etcd_client *etcd, const char *node, int64_t timeout_us,
                      struct error *ret) {
        struct sequence_memory memory = { 0 };
        const struct sequence s = { k,
                                    etcd,
                                    &(struct sequence_node){ .name = node },
                                    1,
                                    .timeout_us = timeout_us,
                                    .memory = &memory };
        CLEANUP(facts_done) struct rule_facts f = { 0 };

        if (begin_facts(&s, &f, ret) < 0 || !ask(&s, &f).waits || f.api_fails)
                return false;
        error_set(ret, EXIT_FAILED, "%.63s would now have to wait for applications: %s", node, memory.reason);
        return true;
}

/* ---- renewing and returning ---- */

struct update {
        const char *node;
        bool returns;
        int64_t stale_before_s;
        int64_t ticket; /* if set, only that ticket is renewed */
};

/* Returns true if it has changed the absence. A slow removal may have been taken for dead, and is out again.
 */
static bool apply(const struct update *u, struct absence *a) {
        const bool is_due = llabs(time(NULL) - a->since_s) >= (a->removal ? RENEW_SOON_S : RENEW_S);

        if (u->ticket) {
                a->since_s = a->ticket == u->ticket ? time(NULL) : a->since_s;
                return a->ticket == u->ticket;
        }
        if (u->node ? a->batch || strcmp(a->node, u->node) != 0 : !a->batch)
                return false;
        if (a->ticket && u->returns && u->node) {
                *a = (struct absence){ 0 };
                return true;
        }
        if (a->ticket || !(u->returns ? a->out : is_due && (a->out || a->removal)))
                return false;
        a->out = !u->returns;
        a->since_s = time(NULL);
        a->stale_before_s = u->stale_before_s;
        return true;
}

/* The nodes that wait for this one renew their tickets, so the write may lose a race. */
static int update(const struct etcd_client *etcd, struct update u, struct error *e) {
        const struct waiting w = wait_begin(RETRY_US, RETRY_PAUSE_MS);
        int r;

        do {
                CLEANUP(absences_done) struct absences all = { 0 };
                bool changed = false;

                r = load(etcd, &all, e);
                if (r == -EPROTO) /* that must not keep a node from returning to service */
                        return 0;
                if (r < 0)
                        return r;
                for (size_t i = 0; i < ABSENCE_SLOTS; i++)
                        changed |= apply(&u, &all.v[i]);
                r = changed ? store(etcd, &all, e) : 0;
        } while (r == -EAGAIN && wait_more(&w));
        return r;
}

int sequence_renew(const struct etcd_client *etcd, const char *node, struct error *e) {
        return update(etcd, (struct update){ .node = node }, e);
}

int sequence_return(const struct etcd_client *etcd, const char *node, int64_t stale_before_s,
                    struct error *e) {
        return update(etcd,
                      (struct update){ .node = node, .returns = true, .stale_before_s = stale_before_s }, e);
}

/* ---- leaving ---- */

/* Without a ticket, a node would lose each race against the next batch of workers. */
static void queue(const struct sequence *s, struct rule_facts *f) {
        struct error unused; /* the next call tries again */

        for (const struct absence *a = f->record.v; a < f->record.v + ABSENCE_SLOTS; a++)
                if (absence_is_same(a, &f->self) && a->ticket && llabs(f->now_s - a->since_s) < RENEW_SOON_S)
                        return;
        f->self.ticket = f->self.ticket ?: (int64_t)f->record.revision;
        if (!rule_enter(f))
                return;
        if (store(s->etcd, &f->record, &unused) == 0)
                s->memory->ticket = f->self.ticket;
        else if (s->memory->ticket) /* others write during the survey, and a ticket that loses each race
                                       expires */
                (void)update(s->etcd, (struct update){ .ticket = s->memory->ticket }, &unused);
}

static bool may_leave(const struct sequence *s, struct rule_facts *f, struct error *e) {
        const int64_t begin_us = monotonic_us();
        struct sequence_memory *m = s->memory;

        if (begin_us >= m->rest_us) {
                struct rule_verdict v;

                m->waits = false;
                if (begin_facts(s, f, e) < 0)
                        return false;
                v = ask(s, f);
                if (!v.waits)
                        return true;
                if (v.queues)
                        queue(s, f);
                m->waits = true;
                m->rest_us = monotonic_us() + MIN(REST_FACTOR * (monotonic_us() - begin_us), REST_MAX_US);
        }
        error_set(e, EXIT_FAILED, "waiting for applications: %s. --application-timeout limits this wait",
                  m->reason);
        return false;
}

bool sequence_may_leave(const struct sequence *s, struct error *e) {
        CLEANUP(facts_done) struct rule_facts f = { 0 };

        return may_leave(s, &f, e);
}

bool sequence_leave(const struct sequence *s, struct error *e) {
        CLEANUP(facts_done) struct rule_facts f = { 0 };

        if (!may_leave(s, &f, e))
                return false;
        f.self.out = true;
        f.self.ticket = 0;
        if (rule_enter(&f) && store(s->etcd, &f.record, e) < 0)
                return false;
        s->memory->rule = (struct rule_memory){ 0 };
        s->memory->ticket = 0;
        s->memory->warned = false;
        return true;
}
