#include "agent/lifecycle/drain/sequence.h"
#include "agent/base/clients/etcd_kv.h"
#include "agent/base/common/duration.h"
#include "agent/base/common/monotonic.h"
#include "agent/lifecycle/drain/recovering.h"
#include "agent/lifecycle/drain/replicas.h"
#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#define SECOND_US      INT64_C(1000000)
#define CALL_US        (4 * SECOND_US) /* well below the validity of a probe, and the coordinator's takeover */
#define RETRY_US       (30 * SECOND_US) /* for a list that fails */
#define REST_FACTOR    4 /* times the duration of a check, so that a wait uses little of the API server */
#define TIMEOUT_MAX_US (SECOND_US * 24 * 3600)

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

static int64_t timeout_s_of(const struct sequence *s) {
        return s->timeout_us ? s->timeout_us / SECOND_US : ABSENCE_TIMEOUT_S;
}

/* ---- the record ---- */

/* An invalid record counts as none, because it would never expire. */
static int load(const struct etcd_client *etcd, struct absence *ret, struct error *e) {
        CLEANUP(etcd_value_done) struct etcd_value v = { 0 };
        int r = etcd_get(etcd, ABSENCE_KEY, &v, e);

        if (r < 0 || !v.data)
                return r;
        r = absence_parse(v.data, v.size, ret);
        if (r < 0)
                absence_done(ret);
        ret->revision = v.revision;
        return r == -ENOMEM ? error_memory(e) : 0;
}

static int store(const struct etcd_client *etcd, struct absence *a, struct error *e) {
        CLEANUP(freep) char *text = NULL;
        int r;

        a->since_s = time(NULL);
        if (!(text = absence_render(a)))
                return error_memory(e);
        r = etcd_put_if(etcd, ABSENCE_KEY, a->revision, text, strlen(text), e);
        if (r == 0)
                return error_file(e, -EAGAIN, NULL, "another node has just left or returned");
        return r < 0 ? r : 0;
}

static bool is_own(const struct sequence *s, const struct absence *a) {
        return a->batch == s->batch && (s->batch || !strcmp(a->node, s->nodes[0].name));
}

static int survey_node(struct kube *k, const char *node, struct absence *ret, struct error *e) {
        return survey_pods(k, (struct survey_scope){ .node = node, .cached = true }, absence_add_pod, ret, e);
}

/* ---- the wait for the previous node ---- */

enum previous {
        PREVIOUS_BACK,
        PREVIOUS_MISSING,   /* *e says what */
        PREVIOUS_UNCHECKED, /* the next call continues */
        PREVIOUS_UNKNOWN,   /* the API has failed */
};

static enum previous check_application(struct kube *k, struct absence *a, struct absent_application *app,
                                       struct error *e) {
        char name[SURVEY_APPLICATION_TEXT_SIZE];
        int64_t needed;

        if (replicas_count(k, a, app, e) < 0)
                return PREVIOUS_UNKNOWN;
        needed = absence_needs(app, time(NULL) - a->since_s);
        if (app->now.ready >= needed)
                return PREVIOUS_BACK;
        error_set(e, EXIT_FAILED, "%s has %lld of %lld pods ready after the work on %s",
                  survey_application_text(&app->id, name), (long long)app->now.ready, (long long)needed,
                  a->node);
        return PREVIOUS_MISSING;
}

static enum previous check_previous(const struct sequence *s, struct absence *a, struct error *e) {
        const int64_t until_us = monotonic_us() + CALL_US;
        const struct absent_application *stale;
        char name[SURVEY_APPLICATION_TEXT_SIZE];

        if (a->out) {
                error_set(e, EXIT_FAILED, "%s is not back in service yet", a->node);
                return PREVIOUS_MISSING;
        }
        if (replicas_find_stale(s->kube, a, &stale, e) < 0)
                return PREVIOUS_UNKNOWN;
        if (stale) {
                error_set(e, EXIT_FAILED, "%s has not restarted on %s since the reboot",
                          survey_application_text(&stale->id, name), a->node);
                return PREVIOUS_MISSING;
        }
        while (s->memory->record.back < a->applications.n) {
                enum previous result =
                        check_application(s->kube, a, a->applications.v[s->memory->record.back], e);

                if (result != PREVIOUS_BACK)
                        return result;
                s->memory->record.back++;
                if (monotonic_us() > until_us) {
                        error_set(e, EXIT_FAILED, "checking those of %s", a->node);
                        return PREVIOUS_UNCHECKED;
                }
        }
        return PREVIOUS_BACK;
}

/* Returns true in doubt, unless that would delay a repair. */
static bool has_applications(const struct sequence *s) {
        CLEANUP(absence_done) struct absence own = { 0 };
        struct error unused;

        for (size_t i = 0; i < s->n_nodes && own.applications.n == 0; i++)
                if (survey_node(s->kube, s->nodes[i].name, &own, &unused) < 0)
                        return !s->repairs;
        return own.applications.n > 0;
}

/* Checks the previous node, unless the last check is too recent. m->missing then says what is not back. */
static enum previous recheck_previous(const struct sequence *s, struct absence *a) {
        const int64_t begin_us = monotonic_us();
        struct sequence_memory *m = s->memory;
        enum previous previous;
        struct error why;

        if (begin_us < m->record.recheck_us)
                return PREVIOUS_MISSING;
        previous = check_previous(s, a, &why);
        if (previous == PREVIOUS_BACK)
                return previous;
        snprintf(m->record.missing, sizeof m->record.missing, "%.800s", why.message);
        if (previous == PREVIOUS_MISSING)
                m->record.recheck_us = monotonic_us() + REST_FACTOR * (monotonic_us() - begin_us);
        return previous;
}

/* The limit runs from the previous node's return. Only the operator's own limit also ends the wait for a node
 * that is still out. */
static bool has_reached_limit(const struct sequence *s, const struct absence *a) {
        if (a->out && s->timeout_us && monotonic_us() - s->memory->waiting_us >= s->timeout_us)
                return true;
        return absence_is_overdue(a, timeout_s_of(s), time(NULL));
}

static void keep_waiting(const char *missing, struct error *e) {
        error_set(e, EXIT_FAILED, "waiting for applications: %.800s. --application-timeout limits this wait",
                  missing);
}

static void stop_waiting(const struct sequence *s, const char *missing) {
        snprintf(s->memory->warning, sizeof s->memory->warning,
                 "%.63s no longer waits for applications: %.800s", s->nodes[0].name, missing);
}

enum wait_result {
        WAIT_OVER,      /* the record of the previous node may be replaced */
        WAIT_EXEMPT,    /* these nodes have no applications */
        WAIT_CONTINUES, /* *e says why */
};

static enum wait_result judge_wait(const struct sequence *s, struct absence *a, struct error *e) {
        struct sequence_memory *m = s->memory;
        enum previous previous;

        if (m->record.passed || !*a->node || is_own(s, a))
                return WAIT_OVER;
        previous = recheck_previous(s, a);
        if (previous == PREVIOUS_BACK)
                return WAIT_OVER;
        if (!has_applications(s))
                return WAIT_EXEMPT;
        if (!has_reached_limit(s, a)) {
                keep_waiting(m->record.missing, e);
                return WAIT_CONTINUES;
        }
        if (previous != PREVIOUS_UNCHECKED)
                stop_waiting(s, m->record.missing);
        return WAIT_OVER;
}

/* Loads the previous node's record into *a, and checks whether the wait for it is over. */
static enum wait_result await_previous(const struct sequence *s, struct absence *a, struct error *e) {
        struct sequence_memory *m = s->memory;
        enum wait_result result;

        assert(s->n_nodes > 0);
        if (load(s->etcd, a, e) < 0)
                return WAIT_CONTINUES;
        if (m->record.revision != a->revision)
                m->record = (struct sequence_record){ .revision = a->revision };
        if (!m->waiting_us)
                m->waiting_us = monotonic_us();
        result = judge_wait(s, a, e);
        m->record.passed = result == WAIT_OVER;
        if (result != WAIT_CONTINUES)
                m->waiting_us = 0;
        return result;
}

/* ---- leaving ---- */

static int add_node(struct kube *k, struct sequence_node *node, struct absence *batch, struct error *e) {
        CLEANUP(absence_done) struct absence own = { 0 };
        int r = survey_node(k, node->name, &own, e);

        if (r < 0)
                return r;
        if (node->drains) {
                if ((r = replicas_count_before(k, batch, &own, e)) < 0)
                        return r;
                node->postponed = !absence_admits(batch, &own);
        }
        if (node->postponed)
                return 0;
        absence_merge(batch, &own);
        return replicas_choose_sources(k, batch, e);
}

static int add_nodes(const struct sequence *s, struct absence *batch, struct error *e) {
        const int64_t until_us = monotonic_us() + CALL_US;
        int r = 0;

        for (size_t i = 0; i < s->n_nodes; i++) {
                s->nodes[i].postponed = i > 0 && (r < 0 || monotonic_us() > until_us);
                if (!s->nodes[i].postponed)
                        r = add_node(s->kube, &s->nodes[i], batch, e);
        }
        /* Only now, so that a namespace is listed once for the whole batch. */
        return r < 0 ? r : replicas_count_before(s->kube, batch, NULL, e);
}

/* A pod that fails again and again is always recent, so the wait itself has the same limit. */
static bool is_recovery_overdue(const struct sequence *s, const struct recovering *pod) {
        const int64_t since_us = s->memory->recovery.since_us;

        if (since_us && monotonic_us() - since_us >= timeout_s_of(s) * SECOND_US)
                return true;
        return llabs(time(NULL) - pod->since) >= timeout_s_of(s);
}

/* Returns true, with the reason in *e, while the node must wait for the pod that recovering_find() found. */
static bool awaits_recovery(const struct sequence *s, const struct recovering *found, struct error *e) {
        char name[SURVEY_APPLICATION_TEXT_SIZE];
        struct sequence_memory *m = s->memory;
        struct error why;

        if (!found->application) {
                m->recovery = (struct sequence_recovery){ 0 };
                return false;
        }
        error_set(&why, EXIT_FAILED, "%s has %lld of %lld pods ready, and %s is still recovering",
                  survey_application_text(&found->application->id, name),
                  (long long)found->application->now.ready, (long long)found->application->now.wanted,
                  found->pod);
        if (is_recovery_overdue(s, found)) {
                if (m->recovery.since_us && !m->recovery.warned)
                        stop_waiting(s, why.message);
                m->recovery.warned = true;
                return false;
        }
        if (!m->recovery.since_us)
                m->recovery.since_us = monotonic_us();
        m->recovery.warned = false;
        keep_waiting(why.message, e);
        return true;
}

static int find_recovering(const struct sequence *s, const struct absence *own, struct recovering *ret,
                           struct error *e) {
        *ret = (struct recovering){ 0 };
        return s->repairs ? 0 : recovering_find(s->kube, own, s->nodes[0].name, ret, e);
}

bool sequence_may_leave(const struct sequence *s, struct error *e) {
        CLEANUP(absence_done) struct absence previous = { 0 }, own = { 0 };
        const enum wait_result result = await_previous(s, &previous, e);
        struct recovering found;

        if (result != WAIT_OVER)
                return result == WAIT_EXEMPT;
        /* sequence_leave() deals with a list that fails. */
        if (s->repairs || add_nodes(s, &own, e) < 0 || find_recovering(s, &own, &found, e) < 0)
                return true;
        return !awaits_recovery(s, &found, e);
}

/* Decides whether to continue after a failed list, and then warns of the wait that is lost: `loss` precedes
 * the node's name. A broken API may be the reason for the work. */
static bool skips_list(const struct sequence *s, int r, const char *loss, const struct error *why) {
        struct sequence_memory *m = s->memory;

        if (!m->failing_us)
                m->failing_us = monotonic_us();
        if (r == -EAGAIN && !s->repairs && monotonic_us() - m->failing_us < RETRY_US)
                return false;
        m->failing_us = 0;
        snprintf(m->warning, sizeof m->warning, "%.100s %.63s: %.800s", loss, s->nodes[0].name, why->message);
        return true;
}

/* Returns false, with the reason in *e, while a replica on another node recovers or may be recovering. */
static bool passes_recovery(const struct sequence *s, const struct absence *own, struct error *e) {
        struct recovering found;
        const int r = find_recovering(s, own, &found, e);

        if (r < 0)
                return skips_list(s, r, "cannot wait for recovering replicas before the work on", e);
        s->memory->failing_us = 0;
        return !awaits_recovery(s, &found, e);
}

/* Checks whether the previous record's applications are still to come back: its node is out, or is the one
 * that leaves again. */
static bool carries_over(const struct sequence *s, const struct absence *previous) {
        const bool is_recent =
                !absence_is_overdue(previous, MAX(timeout_s_of(s), ABSENCE_TIMEOUT_S), time(NULL));

        if (is_own(s, previous))
                return previous->out || is_recent;
        return previous->out && is_recent;
}

bool sequence_leave(const struct sequence *s, struct error *e) {
        CLEANUP(absence_done) struct absence previous = { 0 }, own = { .batch = s->batch, .out = true };
        const enum wait_result result = await_previous(s, &previous, e);
        int r;

        if (result != WAIT_OVER)
                return result == WAIT_EXEMPT;
        if ((r = add_nodes(s, &own, e)) < 0)
                return skips_list(s, r, "the next node will not wait for the applications of", e);
        if (!passes_recovery(s, &own, e))
                return false;
        s->memory->recovery = (struct sequence_recovery){ 0 };
        /* A node without applications leaves the record of another node alone. */
        if (carries_over(s, &previous) && (own.applications.n > 0 || is_own(s, &previous)))
                absence_merge(&own, &previous);
        if (own.applications.n == 0)
                return true;
        snprintf(own.node, sizeof own.node, "%s", s->nodes[0].name);
        own.revision = previous.revision;
        return store(s->etcd, &own, e) == 0;
}

/* ---- returning ---- */

static bool is_out(const struct absence *a, const char *node) {
        return a->out && (node ? !a->batch && !strcmp(a->node, node) : a->batch != 0);
}

int sequence_renew(const struct etcd_client *etcd, const char *node, struct error *e) {
        CLEANUP(absence_done) struct absence a = { 0 };
        int r = load(etcd, &a, e);

        if (r < 0 || !is_out(&a, node) || llabs(time(NULL) - a.since_s) < ABSENCE_RENEW_S)
                return r;
        return store(etcd, &a, e);
}

int sequence_return(const struct etcd_client *etcd, const char *node, int64_t stale_before_s,
                    struct error *e) {
        CLEANUP(absence_done) struct absence a = { 0 };
        int r = load(etcd, &a, e);

        if (r < 0 || !is_out(&a, node))
                return r;
        a.out = false;
        a.stale_before_s = stale_before_s;
        return store(etcd, &a, e);
}
