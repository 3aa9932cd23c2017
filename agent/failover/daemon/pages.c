/* The HTTP endpoints on the agent's control socket and TCP port. */
#include "agent/base/common/paths.h"
#include "agent/failover/daemon/explanations.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/daemon/services.h"
#include "agent/failover/daemon/takeover_priv.h"
#include "agent/failover/health/evidence_clock.h"
#include "agent/failover/status/html_page.h"
#include "agent/failover/status/report_cluster.h"
#include "vrrp/link/clock.h"
#include <errno.h>
#include <sys/stat.h>
#include <time.h>

/* A report, together with the arrays that are allocated for it. */
struct snapshot {
        struct report report;
        struct report_group *groups;
        struct report_transport *transports;
        struct report_services services;
};

static void snapshot_done(struct snapshot *s) {
        free(s->groups);
        free(s->transports);
}

static void fill_group(const struct agent_group *g, struct report_group *ret) {
        *ret = (struct report_group){ .vip = g->vip,
                                      .family = g->family,
                                      .routing = g->router != NULL,
                                      .standby = g->standby,
                                      .problem = g->problem,
                                      .became_active = g->became_active,
                                      .lost_active = g->lost_active };
        if (g->router)
                vrrp_router_status(g->router, &ret->router);
        ret->router.counters.conflicts += g->probed_conflicts;
}

static const struct vrrp_sealed_peer *find_peer(const struct vrrp_sealed_peer *v, size_t n, uint64_t id) {
        for (size_t i = 0; i < n; i++)
                if (v[i].id == id)
                        return &v[i];
        return NULL;
}

/* Returns the first group's information about a member on this transport, or NULL. */
static const struct vrrp_peer *router_peer(const struct snapshot *s, const struct agent *a,
                                           const struct agent_transport *t, uint64_t id) {
        for (size_t i = 0; i < a->n_groups; i++) {
                const struct vrrp_router_status *r = &s->groups[i].router;

                if (a->groups[i].transport != t || !s->groups[i].routing)
                        continue;
                for (size_t j = 0; j < r->n_peers; j++)
                        if (r->peers[j].id == id)
                                return &r->peers[j];
                return NULL;
        }
        return NULL;
}

static void fill_self(const struct agent *a, const struct agent_transport *t, struct report_member *m) {
        m->self = m->session = m->known = true;
        m->gen = t->list.gen;
        m->key_id = m->sends = t->keys->keys.v[t->keys->keys.send].id;
        for (size_t i = 0; i < t->keys->keys.n; i++)
                m->accepts[m->n_accepts++] = t->keys->keys.v[i].id;
        m->class = a->health.published;
        m->reason = a->health.reason;
        m->fault = a->health.fault;
        m->maintenance = a->maintenance;
        report_own_checks(&a->health, m);
        for (size_t i = 0; i < a->n_groups; i++)
                if (a->groups[i].transport == t) {
                        m->priority = t->agent->groups[i].vip->priority;
                        m->standby = a->groups[i].standby;
                        break;
                }
}

static void fill_from_router(const struct vrrp_peer *p, struct report_member *m) {
        m->known = true;
        m->class = p->class;
        m->priority = p->priority;
        m->gen = p->gen;
}

/* Fills in the member's own report, which overrides the group's information. Its keys are only used if the
 * report is fresh. */
static void fill_from_report(const struct exchange_peer *x, struct report_member *m) {
        const struct exchange_report *r = &x->report;
        const struct health_when now = agent_health_now();
        const struct evidence_clock clock =
                evidence_clock_of(x, (struct exchange_now){ .us = now.us, .clock_ns = now.system_ns });
        const uint64_t now_us = now.us;

        m->known = true;
        m->class = r->class;
        m->reason = r->reason;
        m->fault = r->fault;
        m->priority = r->priority;
        m->standby = r->standby;
        m->maintenance = x->maintenance_us && now_us - x->maintenance_us < EXCHANGE_FRESH_US;
        m->gen = r->gen;
        memcpy(m->checks, r->check, sizeof m->checks);
        if (now_us - x->space_us < EXCHANGE_FRESH_US)
                m->space = x->space;
        if (exchange_fresh(x, now_us)) {
                m->sends = r->sends;
                m->n_accepts = r->n_accepts;
                memcpy(m->accepts, r->accepts, sizeof m->accepts);
        }
        m->compared = clock.compared;
        m->has_source = evidence_clock_has_source(clock.verdict);
        m->offset_s = clock.offset_s;
        m->system_s = clock.system_s;
        m->error_s = clock.error_s;
        m->correction_s = clock.verdict == CLOCK_OFFSET ? clock.correction_s : 0;
}

/* Members report every second. After three seconds of silence, a member is down or unreachable, and its
 * last report is no longer valid. */
static bool is_unreachable(const struct agent *a, const struct agent_transport *t,
                           const struct vrrp_sealed_peer *p) {
        return t == a->exchange && p && p->last_us && vrrp_now_us() >= p->last_us + EXCHANGE_FRESH_US;
}

static void fill_other(const struct agent *a, const struct agent_transport *t,
                       const struct vrrp_sealed_peer *p, const struct vrrp_peer *seen,
                       struct report_member *m) {
        const struct exchange_peer *x = a->exchange ? exchange_find(&a->node.exchange, m->id) : NULL;
        bool silent = is_unreachable(a, t, p);

        m->reason = "";
        if (p) {
                m->session = p->session && !silent;
                m->last_us = p->last_us;
                m->key_id = p->key_id;
        }
        if (seen && seen->last_us)
                fill_from_router(seen, m);
        if (x && x->seen)
                fill_from_report(x, m);
        m->known = m->known && !silent;
        m->maintenance = m->maintenance && !silent;
        m->info = m->session ? agent_overview_peer(a, m->id) : NULL;
}

static void fill_from_takeover(const struct takeover *t, struct report_member *m) {
        const size_t i = takeover_index(t, m->id);

        if (i == t->list.n)
                return;
        m->fsync_ms = t->members[i].report.roles.fsync_ms;
        m->loses_packets = t->members[i].lossy;
}

static void fill_members(const struct snapshot *s, const struct agent *a, const struct agent_transport *t,
                         struct report_transport *ret) {
        struct vrrp_sealed_peer peers[VRRP_LIST_MEMBERS];
        size_t n = vrrp_sealed_peers(t->sealed, peers, VRRP_LIST_MEMBERS);

        for (ret->n_members = 0; ret->n_members < t->list.n; ret->n_members++) {
                const struct vrrp_list_member *l = &t->list.v[ret->n_members];
                struct report_member *m = &ret->members[ret->n_members];

                *m = (struct report_member){
                        .id = l->id, .name = l->name, .address = l->address, .witness = l->witness
                };
                if (a->takeover)
                        fill_from_takeover(&a->takeover->state, m);
                if (l->id == t->self)
                        fill_self(a, t, m);
                else
                        fill_other(a, t, find_peer(peers, n, l->id), router_peer(s, a, t, l->id), m);
        }
}

/* Returns when a counter last grew. The overview looks at it once a second. */
static uint64_t grown_us(const struct agent_growth *seen, uint64_t count) {
        return count != seen->count ? vrrp_now_us() : seen->at_us;
}

static void fill_transport(const struct snapshot *s, const struct agent *a, const struct agent_transport *t,
                           struct report_transport *ret) {
        const struct vrrp_keys *keys = &t->keys->keys;

        *ret = (struct report_transport){ .interface = t->vip->interface,
                                          .key_file = t->keys->path,
                                          .keys_problem = t->keys->problem,
                                          .port = t->vip->port,
                                          .sends = keys->v[keys->send].id,
                                          .counters = *vrrp_sealed_counters(t->sealed),
                                          .gen = t->list.gen };
        for (size_t i = 0; i < keys->n; i++)
                ret->accepts[ret->n_accepts++] = keys->v[i].id;
        ret->unknown_sender_us = grown_us(&t->unknown_senders, ret->counters.unknown);
        ret->unauthenticated_us = grown_us(&t->unauthenticated, report_unauthenticated(ret));
        ret->gen_us = grown_us(&t->generation, ret->gen);
        fill_members(s, a, t, ret);
        if (t == a->exchange)
                agent_explanations_fill(a, ret);
}

static void fill_service_address(const struct service_group *g, struct report_service_address *ret) {
        struct vrrp_router_status status = { 0 };
        const struct vrrp_list_member *owner = NULL;

        if (g->router) {
                vrrp_router_status(g->router, &status);
                owner = vrrp_list_find(&g->services->transport->list, status.active_id);
        }
        *ret = (struct report_service_address){
                .ip = *g->ip,
                .service = g->assigned ? g->assigned->service : "",
                .policy = !g->assigned     ? ""
                          : g->probe.local ? "Local"
                                           : "Cluster",
                .owner = owner ? owner->name : "",
                .reason = placement_reason(&status, placement_class(g->health), g->probe.local),
                .active = g->active,
                .health = g->router ? g->health : PLACEMENT_NO_FILTER,
        };
}

/* Returns `ret`, or NULL without a pool. */
static const struct report_services *fill_services(const struct agent *a, struct report_services *ret) {
        const struct agent_services *s = a->services;

        if (!s)
                return NULL;
        *ret = (struct report_services){ .n = s->n,
                                         .table = s->has_table ? &s->table : NULL,
                                         .problem = *s->problem ? s->problem : s->obstacle };
        if (!*ret->problem && !s->has_table && !a->config->witness)
                ret->problem = "the allocator has not reported yet. See `journalctl -u triarch-services`";
        for (size_t i = 0; i < s->n; i++)
                fill_service_address(&s->groups[i], &ret->v[i]);
        return ret;
}

/* Only triarch's own client certificate has the permission for the reads. */
static void fill_reads(const struct agent *a, struct report_sources *ret) {
        const char *cert = a->config->health.api_server.cert_file;

        ret->reads = a->takeover && a->takeover->probing && !a->config->witness && cert &&
                     !strcmp(cert, TRIARCH_HEALTH_CRT);
        ret->reads_refused = ret->reads && reads_are_refused(&a->takeover->reads);
}

static int snapshot_init(const struct agent *a, struct snapshot *s) {
        struct report *r = &s->report;

        s->groups = calloc(a->n_groups + 1, sizeof *s->groups);
        s->transports = calloc(a->n_transports + 1, sizeof *s->transports);
        if (!s->groups || !s->transports)
                return -ENOMEM;
        *r = (struct report){
                .config = a->config,
                .now_us = agent_now_us(a),
                .router_now_us = vrrp_now_us(),
                .started_us = a->started_us,
                .groups = s->groups,
                .n_groups = a->n_groups,
                .transports = s->transports,
                .health = &a->health,
                .identity = a->identity.state,
                .clock = a->clock ? clock_probe_state(a->clock) : NULL,
                .etcd = a->etcd ? etcd_probe_facts(a->etcd) : NULL,
                .space = etcd_probe_space(a->etcd),
                .disk = a->disk,
                .expiry = &a->expiry,
                .history = &a->history,
                .balance_problem = "",
                .class_changes = a->class_changes,
                .role_actions = a->role_actions,
                .reset_pause_us =
                        a->takeover ? reset_pause_left_us(&a->takeover->roles.pause, agent_health_now().us)
                                    : 0,
                .takeover = agent_takeover_problems(a),
        };
        r->balance = agent_balance_now(a, &r->balance_problem);
        agent_overview_fill(a, r);
        fill_reads(a, &r->sources);
        r->services = fill_services(a, &s->services);
        clock_gettime(CLOCK_REALTIME, &r->wall);
        for (size_t i = 0; i < a->n_groups; i++)
                fill_group(&a->groups[i], &s->groups[i]);
        for (size_t i = 0; i < a->n_transports; i++)
                if (a->transports[i]->sealed)
                        fill_transport(s, a, a->transports[i], &s->transports[r->n_transports++]);
        return 0;
}

void agent_with_report(struct agent *a, void (*fn)(struct agent *a, const struct report *r)) {
        CLEANUP(snapshot_done) struct snapshot s = { .groups = NULL };

        if (snapshot_init(a, &s) == 0)
                fn(a, &s.report);
}

static void page(const struct agent *a, int (*write)(const struct report *, char **, size_t *),
                 struct control_page *ret) {
        CLEANUP(snapshot_done) struct snapshot s = { .groups = NULL };

        if (snapshot_init(a, &s) < 0 || write(&s.report, &ret->body, &ret->size) < 0)
                control_refuse(ret, 500, "out of memory");
        else
                ret->status = 200;
}

static void status_page(void *userdata, const struct control_request *q, struct control_page *ret) {
        (void)q;
        ret->type = "application/json";
        page(userdata, report_json, ret);
}

static void metrics_page(void *userdata, const struct control_request *q, struct control_page *ret) {
        (void)q;
        ret->type = "text/plain; version=0.0.4; charset=utf-8";
        page(userdata, report_metrics, ret);
}

static void html_status_page(void *userdata, const struct control_request *q, struct control_page *ret) {
        const struct html_options options = { .range = control_argument(q, "range"),
                                              .refresh = control_argument(q, "refresh"),
                                              .show = control_argument(q, "show") };
        CLEANUP(snapshot_done) struct snapshot s = { .groups = NULL };

        ret->type = "text/html; charset=utf-8";
        ret->status = 200;
        if (snapshot_init(userdata, &s) < 0 || html_page(&s.report, &options, &ret->body, &ret->size) < 0)
                control_refuse(ret, 500, "out of memory");
}

/* Any response shows that the loop is alive. The status is 503 while a group is waiting to start. */
static void healthz_page(void *userdata, const struct control_request *q, struct control_page *ret) {
        const struct agent *a = userdata;
        const char *problem = NULL;

        (void)q;
        for (size_t i = 0; i < a->n_groups && !problem; i++)
                if (!a->groups[i].router)
                        problem = a->groups[i].problem;
        ret->type = "text/plain; charset=utf-8";
        if (asprintf(&ret->body, "%s\n", problem ? problem : "ok") < 0)
                ret->body = NULL;
        ret->size = ret->body ? strlen(ret->body) : 0;
        ret->status = problem ? 503 : 200;
}

static const struct control_route socket_routes[] = {
        { "GET", "/v1/status", false, status_page },
        { "POST", "/v1/vip/move", true, agent_control_move },
        { "POST", "/v1/vip/standby", true, agent_control_standby },
        { "POST", "/v1/keys/reload", true, agent_control_reload },
        { "POST", "/v1/upkeep", true, agent_control_maintenance },
        { "POST", "/v1/roles", true, agent_control_roles },
        { 0 },
};
static const struct control_route loopback_routes[] = {
        { "GET", "/", false, html_status_page },
        { "GET", "/metrics", false, metrics_page },
        { "GET", "/healthz", false, healthz_page },
        { 0 },
};
static const struct control_route remote_routes[] = {
        { "GET", "/metrics", false, metrics_page },
        { "GET", "/healthz", false, healthz_page },
        { 0 },
};

/* Creates the socket's directory. Under systemd, /run/triarch already exists. */
static void make_parent(const char *path) {
        CLEANUP(freep) char *dir = strdup(path);
        char *slash = dir ? strrchr(dir, '/') : NULL;

        if (!slash || slash == dir)
                return;
        *slash = '\0';
        (void)mkdir(dir, 0755); /* bind reports any problem */
}

/* The VIP is more important than the endpoints, so a port that is in use is logged but not fatal. Another
 * agent on the same socket is fatal, because two agents on one machine would compete for the VIP. */
int agent_pages_open(struct agent *a, struct error *e) {
        const struct config *c = a->config;
        char text[256];
        int r;

        make_parent(c->socket_path);
        r = control_new_unix(a->loop, c->socket_path, socket_routes, a, &a->socket);
        if (r == -EADDRINUSE)
                return error_set(e, EXIT_FAILED, "another agent is already listening on %s. Stop it first",
                                 c->socket_path);
        if (r < 0) {
                snprintf(text, sizeof text, "failed to create the control socket %.150s: %s", c->socket_path,
                         strerror(-r));
                agent_note(a, LOG_ERR, "notice", text);
        }
        if (c->metrics_port == 0)
                return 0;
        r = control_new_loopback(a->loop, c->metrics_port, loopback_routes, a, &a->loopback);
        if (r < 0) {
                snprintf(text, sizeof text, "failed to serve metrics on 127.0.0.1:%u: %s", c->metrics_port,
                         strerror(-r));
                agent_note(a, LOG_ERR, "notice", text);
        } else if (c->metrics_family &&
                   (r = control_new_remote(a->loopback, c->metrics_family, remote_routes, &a->remote)) < 0) {
                snprintf(text, sizeof text, "failed to serve metrics to other machines on port %u: %s",
                         c->metrics_port, strerror(-r));
                agent_note(a, LOG_ERR, "notice", text);
        }
        return 0;
}

void agent_pages_close(struct agent *a) {
        control_free(a->socket);
        control_free(a->loopback);
        control_free(a->remote);
}
