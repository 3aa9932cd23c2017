#include "agent/failover/nodes/monitor.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_event.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/time_text.h"
#include "agent/failover/nodes/ballot.h"
#include "agent/failover/nodes/departure.h"
#include "agent/failover/nodes/notice.h"
#include "agent/failover/nodes/restore.h"
#include "agent/failover/nodes/withdraw.h"
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>

enum {
        /* etcd drops a write that it forwarded to a dead leader, and would report that only after 7 s. */
        URGENT_CALL_MS = 600,
        CALL_MS = 3000,
        URGENT_MS = 6000,   /* from the beginning of a silence */
        POLL_MS = 800,      /* between two reads of a Lease, and between two ballots when nothing is urgent */
        WORK_MS = 1000,     /* until no further node is begun in a round, because the ballots would expire */
        GRACE_USED_S = 15,  /* of Kubernetes' grace period, when the Node is marked */
        BLOCKED_MS = 10000, /* until a failing withdrawal is reported; an election ends earlier */
        RENEWALS_PER_LEASE = 4, /* as the kubelet does */
        FALLBACK_FAILURES = 4,  /* a webhook that hangs looks like an election in etcd, but lasts longer */
};

static int64_t now_ms(void) {
        return monotonic_us() / 1000;
}

/* ---- reports ---- */

void monitor_log(struct monitor *m, const char *fmt, ...) {
        char text[sizeof m->logged];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        if (strcmp(m->logged, text) != 0)
                clean_line(stdout, "%s", text);
        fflush(stdout);
        memcpy(m->logged, text, sizeof text);
}

/* Logs a failure, except the conflicts that are normal when several masters act. Returns r. */
static int check(struct monitor *m, int r, const char *task, const struct error *e) {
        m->rejected |= r == -EACCES || r == -EPERM;
        if (r < 0 && r != -EBUSY)
                monitor_log(m, "failed to %s: %s", task, e->message);
        return r;
}

/* The last renewal of the Lease identifies a loss, so that the members create one event between them. */
static void announce(struct monitor *m, const struct cached_node *n, const char *type, const char *reason,
                     const char *text) {
        char occasion[LOSS_ID_SIZE + 64];
        struct error e;

        snprintf(occasion, sizeof occasion, "%s %" PRId64, reason,
                 n->evidence.lease.stamp ? n->evidence.lease.stamp : (int64_t)time(NULL) / 60);
        monitor_log(m, "%s %s", n->name, text);
        if (m->access != LOSS_ACCESS_WATCH)
                (void)kube_event_write(m->kube,
                                       &(struct kube_event){ .object = { "v1", "Node", NULL, n->name },
                                                             .uid = n->uid,
                                                             .component = LOSS_OBJECT,
                                                             .host = m->config->node_name,
                                                             .type = type,
                                                             .reason = reason,
                                                             .message = m->logged,
                                                             .occasion = occasion },
                                       &e);
}

static void report_action(struct monitor *m, struct cached_node *n, enum loss_action action,
                          unsigned members) {
        static const struct {
                const char *reason, *text;
        } reports[] = {
                [LOSS_REPORTED] = { LOSS_REASON,
                                    "Only CoreDNS fails over, because triarch only reports lost nodes" },
                [LOSS_TOO_MANY] = { LOSS_REASON,
                                    "It is left to Kubernetes, because too many nodes are unreachable" },
                [LOSS_HELD_DOWN] = { LOSS_REASON,
                                     "Its endpoints stay for now, because it has only just returned" },
                [LOSS_BLOCKED] = { LOSS_REASON, "triarch has failed to withdraw some of its endpoints" },
                [LOSS_WITHDRAWN] = { "EndpointsWithdrawn", "Its endpoints are withdrawn" },
                [LOSS_NOT_READY] = { "NodeMarkedNotReady", "Its kubelet has not renewed its Lease, so the "
                                                           "Node is marked as not ready" },
        };
        char text[256];

        if (n->votes > n->progress.votes)
                n->progress.votes = n->votes;
        if (action <= n->progress.action)
                return;
        n->progress.action = action;
        n->progress.since = time(NULL) - (now_ms() - n->evidence.silent_ms) / 1000;
        snprintf(text, sizeof text, "is down: %u of %u members get no answer from %s. %s", n->votes, members,
                 vrrp_ip_text(&n->ip).v, reports[action].text);
        announce(m, n, "Warning", reports[action].reason, text);
}

static void log_dropped_namespaces(struct monitor *m) {
        for (size_t i = 0; m->cache.dropped > 0 && i < m->cache.namespaces.n; i++) {
                struct cached_namespace *n = m->cache.namespaces.v[i];

                if (n->dropped && !n->logged)
                        monitor_log(m,
                                    "the Services of the namespace %s do not fail over: the cluster has more "
                                    "than %d endpoints, and this namespace has the most",
                                    n->name, LOSS_MAX_ENDPOINTS);
                n->logged = n->dropped;
        }
}

static void add_entries(const struct cache *c, bool unreachable, struct loss_state *s) {
        for (size_t i = 0; i < c->nodes.n; i++) {
                const struct cached_node *n = c->nodes.v[i];
                /* The verdict may be older than this process. */
                const enum loss_action action =
                        n->marked && n->evidence.silent ? LOSS_NOT_READY : n->progress.action;
                struct loss_entry *x = s->v + s->n;

                if ((action != LOSS_NONE) != unreachable)
                        continue;
                s->unreachable += unreachable;
                s->not_ready += !n->ready;
                if (s->n == LOSS_STATE_NODES || (!unreachable && n->ready && !n->out_of_service))
                        continue;
                snprintf(x->name, sizeof x->name, "%s", n->name);
                x->ready = n->ready;
                x->out_of_service = n->out_of_service;
                x->action = action;
                x->since = n->progress.since ? n->progress.since : n->ready_since;
                x->votes = n->progress.votes;
                x->lease_stale = unreachable && (n->marked || evidence_is_stale(&n->evidence));
                s->n++;
        }
}

static enum node_registration own_registration(const struct monitor *m) {
        const struct cached_node *own = cache_find(&m->cache.nodes, m->config->node_name);

        if (!own)
                return m->cache.too_large ? REGISTRATION_UNKNOWN : REGISTRATION_NO_NODE;
        if (own->member || str_list_has(&m->config->skip_phases, "mark-control-plane"))
                return REGISTRATION_COMPLETE;
        return REGISTRATION_NO_LABEL;
}

/* A renewed Lease ends a verdict, and a node that has never answered gets none. But the API servers cannot
 * reach such a kubelet, so it is not healthy either. */
static bool is_ready_but_silent(const struct cached_node *n) {
        enum { NOTICE_MS = 10000 };
        const struct evidence *e = &n->evidence;

        if (!n->ready || n->member || n->out_of_service || n->progress.action != LOSS_NONE || e->exempt)
                return false;
        if (!e->answered) /* a restart of this service must not hide it */
                return e->silent > 0;
        return e->silent >= LOSS_VOTE_ROUNDS && (e->lease.renewed_ms || now_ms() - e->silent_ms >= NOTICE_MS);
}

void monitor_state(const struct monitor *m, struct loss_state *ret) {
        memset(ret, 0, sizeof *ret);
        ret->members = ballot_members(&m->cache, m->config->node_name);
        ret->nodes = (unsigned)m->cache.nodes.n;
        ret->too_large = m->cache.too_large || m->cache.dropped > 0;
        ret->mode = m->config->node_failover;
        ret->registration = own_registration(m);
        add_entries(&m->cache, true, ret);
        add_entries(&m->cache, false, ret);
        for (size_t i = 0; i < m->cache.nodes.n; i++) {
                const struct cached_node *n = m->cache.nodes.v[i];

                if (n->ready && n->disk_pressure)
                        loss_names_add(&ret->pressured, n->name);
                if (is_ready_but_silent(n))
                        loss_names_add(&ret->not_answering, n->name);
                if (n->member && evidence_may_be_departing(&n->evidence, now_ms()))
                        loss_names_add(&ret->departing, n->name);
        }
}

/* ---- evidence ---- */

static size_t count_silent(const struct cache *c, unsigned rounds) {
        const int64_t now = now_ms();
        size_t count = 0;

        for (size_t i = 0; i < c->nodes.n; i++)
                count += evidence_is_silent(&((const struct cached_node *)c->nodes.v[i])->evidence, rounds,
                                            now);
        return count;
}

bool monitor_assess(struct monitor *m) {
        const size_t suspects = count_silent(&m->cache, LOSS_SUSPECT_ROUNDS);
        bool urgent = false;

        for (size_t i = 0; i < m->cache.nodes.n; i++) {
                struct cached_node *n = m->cache.nodes.v[i];
                struct evidence *e = &n->evidence;

                evidence_crowd(e, suspects, m->cache.nodes.n);
                evidence_announcement(e, n->departure, now_ms());
                /* Among many workers, some probe is lost in every round. */
                urgent |= e->answered && !e->exempt && e->silent >= (n->member ? 1 : LOSS_SUSPECT_ROUNDS) &&
                          now_ms() - e->silent_ms < URGENT_MS;
        }
        return urgent;
}

static bool write_fallback(struct monitor *m, const json_t *ballot, json_t **ret_all) {
        CLEANUP(jread_decref) json_t *patch = ballot_fallback_patch(ballot, m->config->node_name);
        struct error e;
        int r;

        if (!patch)
                return false;
        /* A member whose API server is only slow must stay with the ConfigMap, where the others vote. */
        kube_limits(m->kube, URGENT_CALL_MS, 0);
        r = kube_patch(m->kube, &loss_fallback_ref, KUBE_PATCH_MERGE, patch, ret_all, &e);
        m->rejected |= r == -ENOENT || r == -EPERM;
        return r == 0;
}

/* Always tries the ConfigMap first, so that all members return to it together. Changes the client's limits.
 */
static int write_ballot(struct monitor *m, const json_t *patch, json_t **ret_all, struct error *e) {
        int r;

        if (m->fallback_works) /* the ballots would expire during a long wait for the webhook */
                kube_limits(m->kube, URGENT_CALL_MS, 0);
        r = kube_patch(m->kube, &loss_ballots_ref, KUBE_PATCH_MERGE, patch, ret_all, e);
        m->failures = r == -EAGAIN ? m->failures + 1 : 0;
        m->fallback_works = false;
        if (r != -EAGAIN || (m->failures < FALLBACK_FAILURES && !admission_webhook_is_down(e)))
                return r;
        m->fallback_works = write_fallback(m, patch, ret_all);
        if (!m->fallback_works)
                return r;
        if (!m->used_fallback || admission_webhook_is_down(e))
                monitor_log(m, "failed to vote in the ConfigMap, and used the Lease %s instead: %s",
                            loss_fallback_ref.name, e->message);
        return 0;
}

static bool exchange_ballots(struct monitor *m, unsigned timeout_ms) {
        const int64_t begun_ms = now_ms();
        CLEANUP(jread_decref)
        json_t *patch = ballot_patch(&m->cache, m->config->node_name, begun_ms), *all = NULL;
        struct error e;
        int r = patch ? write_ballot(m, patch, &all, &e) : error_memory(&e);
        /* A ballot that differs from the one in the other object may still be old. */
        const int64_t previous_ms = m->fallback_works == m->used_fallback ? m->exchanged_ms : 0;

        kube_limits(m->kube, timeout_ms, 0);
        ballot_count(&m->cache, m->config->node_name, all, previous_ms, now_ms());
        m->rejected |= r == -ENOENT;
        if (r == 0) {
                m->exchanged_ms = begun_ms;
                m->used_fallback = m->fallback_works;
        } else if (admission_api_is_down(r, &e))
                monitor_log(m, "cannot vote on silent nodes yet: the API server or etcd does not respond");
        else
                check(m, r, "vote on silent nodes", &e);
        return r == 0;
}

static int read_lease(struct kube *k, struct cached_node *n) {
        const struct kube_ref ref = node_lease_ref(n->name);
        CLEANUP(jread_decref) json_t *lease = NULL;
        const json_t *spec;
        struct error e;
        int r;

        if (now_ms() - n->evidence.lease.read_ms < POLL_MS)
                return 0;
        if ((r = kube_get(k, &ref, &lease, &e)) < 0 && r != -ENOENT)
                return r;
        spec = json_object_get(lease, "spec");
        evidence_lease(&n->evidence, time_text_seconds(json_text(spec, "renewTime")),
                       (int32_t)json_int(spec, "leaseDurationSeconds") * INT64_C(1000) / RENEWALS_PER_LEASE,
                       now_ms());
        return 0;
}

/* ---- verdicts ---- */

/* Sends a changed notice within a round, and repeats one that is not empty. */
static void notify_nodes(struct monitor *m) {
        CLEANUP(loss_notice_done) struct loss_notice notice = { 0 };
        CLEANUP(jread_decref) json_t *patch = NULL;
        struct error e;
        int r;

        if (m->config->witness || m->access != LOSS_ACCESS_ACT || now_ms() - m->notified_ms < LOSS_ROUND_MS)
                return;
        if (loss_stages_update(&m->cache, now_ms(), time(NULL)))
                m->notice_due_ms = now_ms();
        if (m->notice_due_ms == 0 || now_ms() < m->notice_due_ms)
                return;
        loss_notice_make(&m->cache, &notice);
        patch = loss_notice_patch(&notice, monotonic_us());
        r = patch ? kube_patch(m->kube, &loss_notice_ref, KUBE_PATCH_MERGE, patch, NULL, &e)
                  : error_memory(&e);
        m->rejected |= check(m, r, "publish the addresses of a lost node", &e) == -ENOENT;
        m->notified_ms = now_ms();
        m->notice_due_ms = 0;
        if (notice.silent.n + notice.dead.n > 0)
                m->notice_due_ms = now_ms() + (r < 0 ? POLL_MS : LOSS_NOTICE_REPEAT_MS);
}

/* Reports only what the Node shows, whichever master has done it. */
static enum loss_action achieved(const struct withdrawal *w, enum loss_action action, int result) {
        const struct cached_node *n = w->node;

        if (action < LOSS_WITHDRAWN)
                return action;
        if (n->marked)
                return LOSS_NOT_READY;
        if (w->blocked)
                return now_ms() - n->progress.blocked_ms >= BLOCKED_MS ? LOSS_BLOCKED : LOSS_NONE;
        return *n->record && (result == 0 || n->progress.slices_changed) ? LOSS_WITHDRAWN : LOSS_NONE;
}

/* Returns the action to report. */
static enum loss_action perform(struct monitor *m, struct cached_node *n, struct verdict v,
                                unsigned timeout_ms) {
        struct withdrawal w = { .kube = m->kube,
                                .config = m->config,
                                .timeout_ms = timeout_ms,
                                .node = n,
                                .only = v.action < LOSS_WITHDRAWN ? m->dns : NULL,
                                .not_ready = v.action == LOSS_NOT_READY && n->ready };
        struct error e;
        int r;

        if (m->config->witness || (w.only && (!v.dns || m->config->dns_disabled)))
                return achieved(&w, v.action, 0);
        n->progress.confirmed = v.action == LOSS_NOT_READY || n->progress.departed;
        r = withdraw_node(&w, &m->cache, &e);
        if (!w.blocked || w.only)
                n->progress.blocked_ms = 0;
        else if (n->progress.blocked_ms == 0)
                n->progress.blocked_ms = now_ms();
        if (w.slices)
                monitor_log(m, "%s is down: removed its endpoints from %u EndpointSlice%s (%s)", n->name,
                            w.slices, w.slices == 1 ? "" : "s", w.services);
        return achieved(&w, v.action, check(m, r, "withdraw the endpoints of a lost node", &e));
}

/* Picks any silent node to begin with, so that the masters do not all write to the same objects at once, and
 * each node gets its turn when the rounds run out of time. */
static size_t first_to_judge(const struct cache *c) {
        size_t skip = (size_t)monotonic_us() % (count_silent(c, LOSS_BALLOT_ROUNDS) + 1), i = 0;

        while (skip > 0 && i < c->nodes.n)
                skip -= evidence_is_silent(&((const struct cached_node *)c->nodes.v[i++])->evidence,
                                           LOSS_BALLOT_ROUNDS, now_ms());
        return i;
}

static void judge(struct monitor *m, bool has_quorum, unsigned timeout_ms) {
        struct loss_view view = { .members = ballot_members(&m->cache, m->config->node_name),
                                  .may_act = m->access == LOSS_ACCESS_ACT && !m->cache.too_large,
                                  .long_grace = m->grace.extended };
        const size_t first = first_to_judge(&m->cache);
        CLEANUP(jread_decref) json_t *report = NULL;
        struct error e;
        int64_t end_ms;

        (void)agent_status(m->config->socket_path, &report, &e);
        end_ms = now_ms() + WORK_MS;
        for (size_t i = 0; i < m->cache.nodes.n && now_ms() < end_ms; i++) {
                struct cached_node *n = m->cache.nodes.v[(first + i) % m->cache.nodes.n];
                struct verdict v;

                if (!evidence_is_silent(&n->evidence, LOSS_BALLOT_ROUNDS, now_ms()))
                        continue;
                if (has_quorum && (!n->evidence.crowded || n->evidence.lost || n->runs_dns))
                        (void)read_lease(m->kube, n);
                view.now_ms = now_ms();
                view.votes = n->votes;
                view.vetoed = ballot_agent_vetoes(report, n->name);
                v = loss_decide(&n->evidence, &view);
                if (v.action >= LOSS_WITHDRAWN) /* first, because marking many pods takes seconds */
                        notify_nodes(m);
                report_action(m, n, perform(m, n, v, timeout_ms), view.members);
        }
}

/* ---- nodes that shut down ---- */

/* Runs in each round, because an API server adds itself to its Service again until it stops. */
static int withdraw_departing(struct monitor *m, struct cached_node *n, unsigned timeout_ms) {
        struct withdrawal w = { .kube = m->kube, .config = m->config, .timeout_ms = timeout_ms, .node = n };
        struct error e;
        int r = read_lease(m->kube, n);

        if (r < 0 || !evidence_is_departing(&n->evidence, now_ms()))
                return r;
        n->progress.confirmed = true;
        if ((r = withdraw_node(&w, &m->cache, &e)) < 0)
                return check(m, r, "withdraw the endpoints of a node that shuts down", &e);
        if (!n->progress.departed)
                announce(m, n, "Normal", "NodeShuttingDown", "is shutting down. Its endpoints are withdrawn");
        n->progress.departed = true;
        return 0;
}

static void serve_departures(struct monitor *m, unsigned timeout_ms) {
        const int64_t end_ms = now_ms() + LOSS_ROUND_MS;

        if (m->config->witness || m->access != LOSS_ACCESS_ACT || m->cache.too_large)
                return;
        for (size_t i = 0; i < m->cache.nodes.n && now_ms() < end_ms; i++) {
                struct cached_node *n = m->cache.nodes.v[m->next_departing++ % m->cache.nodes.n];
                int r;

                if (n->evidence.lost || !evidence_may_be_departing(&n->evidence, now_ms()) ||
                    now_ms() < n->progress.retry_ms)
                        continue;
                r = withdraw_departing(m, n, timeout_ms);
                /* A request that hangs in each round would delay the probes, and so the next verdict. */
                if (r < 0 && r != -EBUSY && now_ms() - n->evidence.departure.seen_ms >= URGENT_MS)
                        n->progress.retry_ms = now_ms() + BLOCKED_MS;
        }
}

/* ---- after a verdict ---- */

static void close_verdict(struct monitor *m, struct cached_node *n) {
        const struct evidence *e = &n->evidence;

        if (evidence_may_be_departing(e, now_ms()))
                return;
        if (e->silent && (!e->lease.renewed_ms || evidence_is_stale(e) || e->lost))
                return;
        if (n->progress.action != LOSS_NONE)
                announce(m, n, "Normal", "NodeReachable",
                         e->silent ? "is running: it does not answer, but its kubelet renews its Lease"
                                   : "answers again");
        n->progress = (struct loss_progress){ 0 };
}

static void remove_marks(struct monitor *m, struct kube *k, const struct cached_node *n) {
        struct error e;
        int r;

        if (*n->record && (r = check(m, restore_pods(k, n, &e), "restore the pods of a node", &e)) > 0)
                monitor_log(m, "%s is back: restored the Ready condition of %d pod%s", n->name, r,
                            r == 1 ? "" : "s");
        if (n->tainted_by_triarch &&
            check(m, restore_service(m->admin, n->name, &e), "remove the out-of-service taint", &e) > 0)
                announce(m, n, "Normal", "NodeInService", "is back: removed the out-of-service taint");
}

/* Runs in every mode, so that a change of the mode leaves no mark behind. */
static void follow_up(struct monitor *m, struct cached_node *n) {
        struct kube *k = m->access == LOSS_ACCESS_ACT ? m->kube : m->admin;
        const bool has_marks = !m->config->witness && (*n->record || n->tainted_by_triarch);
        struct error e;

        close_verdict(m, n);
        if (has_marks && n->marked && !n->all_marked &&
            time(NULL) - n->ready_since >= m->grace.seconds - GRACE_USED_S)
                n->all_marked =
                        check(m, withdraw_remaining(k, n->name, &e), "mark the pods of a lost node", &e) == 0;
        if (!n->ready)
                return;
        /* A node that stays ready beyond the window is probably behind a firewall. */
        if (has_marks || (n->progress.action != LOSS_NONE && !evidence_is_silent(&n->evidence, 1, now_ms())))
                (void)read_lease(m->access == LOSS_ACCESS_WATCH ? m->admin : m->kube, n);
        if (has_marks && evidence_is_back(&n->evidence, now_ms()))
                remove_marks(m, k, n);
}

void monitor_act(struct monitor *m, bool urgent) {
        const unsigned timeout_ms = urgent ? URGENT_CALL_MS : CALL_MS;
        const bool has_suspect = count_silent(&m->cache, LOSS_BALLOT_ROUNDS) > 0;
        int64_t end_ms;

        log_dropped_namespaces(m);
        kube_limits(m->kube, timeout_ms, 0);
        kube_limits(m->admin, timeout_ms, 0);
        if (has_suspect && (urgent || now_ms() - m->exchanged_ms >= POLL_MS))
                judge(m, exchange_ballots(m, timeout_ms), timeout_ms);
        else if (!has_suspect && m->voted)
                exchange_ballots(m, timeout_ms); /* if this fails, the old ballot expires */
        m->voted = has_suspect;
        serve_departures(m, timeout_ms);
        notify_nodes(m);
        end_ms = now_ms() + LOSS_ROUND_MS;
        for (size_t i = 0; i < m->cache.nodes.n && now_ms() < end_ms; i++)
                follow_up(m, m->cache.nodes.v[m->next_followed++ % m->cache.nodes.n]);
}
