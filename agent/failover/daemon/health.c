/* The glue that feeds probe results into the health state and passes the health status to the routers. */
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/util/file.h"
#include "agent/failover/daemon/links.h"
#include "agent/failover/daemon/priv.h"
#include "agent/failover/daemon/services.h"
#include "agent/failover/health/kubelet_probe.h"

enum {
        ACCURACY_US = 1,
        KUBELET_BODY = 256,
        INTERVAL_US = 100000,
        API_SERVER_BODY = 16384, /* one line for each of about 40 checks, plus those of add-on API servers */
        WITHHELD_US = 5000000,
};

/* ---- the cluster's identity ---- */

/* The agent's side of the cluster identity check. A fault fails this master and takes all addresses from it.
 * The health status alone would not do that, because a failed master holds the VIP if no other can. */

enum { IDENTITY_EVERY_US = 250000 };

static void apply_identity(struct agent *a) {
        const bool fault = identity_is_fault(a->identity.state);
        char text[HEALTH_REASON] = "the cluster identity check no longer fails";

        if (fault)
                snprintf(text, sizeof text,
                         "the cluster identity check fails, so this master holds no address: %s",
                         a->identity.reason);
        agent_note(a, fault ? LOG_ERR : LOG_NOTICE, "notice", text);
        for (size_t i = 0; i < a->n_groups; i++)
                agent_group_standby(&a->groups[i], a->groups[i].standby);
        if (a->services)
                services_place(a->services);
}

/* The last result stands while triarch-watch.service restarts and has none. */
static int on_identity_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        const bool had_fault = identity_is_fault(a->identity.state);
        struct identity latest;

        (void)usec;
        sd_event_source_set_time_relative(s, IDENTITY_EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (!identity_read("", &latest) || latest.state == IDENTITY_UNVERIFIED)
                return 0;
        a->identity = latest;
        if (identity_is_fault(latest.state) != had_fault)
                apply_identity(a);
        return 0;
}

static int identity_init(struct agent *a) {
        if (!a->config->cluster)
                return 0;
        if (access(TRIARCH_CLUSTER_UID, F_OK) == 0)
                a->identity.state = IDENTITY_UNVERIFIED;
        return sd_event_add_time_relative(a->loop, &a->identity_timer, CLOCK_MONOTONIC, 0, AGENT_ACCURACY_US,
                                          on_identity_timer, a);
}

/* The health reports have no room for another check, so the result is part of the etcd check, or of the API
 * server's if that is disabled. An unverified identity always affects the latter, which recovers faster. */
static void identity_amend(const struct agent *a, enum health_check c, struct health_result *r) {
        const enum health_check carrier =
                a->health.params.enabled[HEALTH_ETCD] ? HEALTH_ETCD : HEALTH_API_SERVER;

        if (c == carrier && identity_is_fault(a->identity.state)) {
                r->outcome = HEALTH_DOWN;
                r->fault = health_fault_of(c);
                r->detail = a->identity.reason;
        } else if (c == HEALTH_API_SERVER && r->outcome == HEALTH_OK &&
                   a->identity.state == IDENTITY_UNVERIFIED) {
                r->outcome = HEALTH_UNKNOWN;
                r->detail = "the cluster's identity is not verified yet. If this lasts, check etcd and "
                            "triarch-watch.service";
        }
}

/* ---- the kubelet's probes ---- */

/* The reader of KUBELET_PROBE_FILE. While that file exists, the API server check fails with its text. */

enum { PROBE_FAULT_EVERY_US = 5000000 };

struct reading {
        struct agent *a;
        char text[HEALTH_REASON];
};

static int probe_fault_work(void *arg) {
        CLEANUP(freep) char *text = NULL;
        struct reading *x = arg;

        if (file_read(KUBELET_PROBE_FILE, sizeof x->text, &text, NULL) == 0)
                snprintf(x->text, sizeof x->text, "%s", text);
        return 0;
}

static void probe_fault_done(void *arg, int r) {
        CLEANUP(freep) struct reading *x = arg;

        (void)r;
        memcpy(x->a->probe_fault, x->text, sizeof x->text);
}

static int on_probe_fault_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct reading *x = calloc(1, sizeof *x);
        struct agent *a = userdata;

        sd_event_source_set_time(s, usec + PROBE_FAULT_EVERY_US);
        sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
        if (!x)
                return 0;
        x->a = a;
        if (worker_run(a->worker, &(struct worker_job){ probe_fault_work, probe_fault_done, free, x }) < 0)
                free(x);
        return 0;
}

static int probe_fault_init(struct agent *a) {
        if (!a->config->cluster)
                return 0;
        return sd_event_add_time_relative(a->loop, &a->probe_fault_timer, CLOCK_MONOTONIC,
                                          PROBE_FAULT_EVERY_US, 0, on_probe_fault_timer, a);
}

/* ---- the health state and its probes ---- */

void agent_health_arm(struct agent *a) {
        bool at_once = a->role_changed || a->asked != 0;

        if (!a->health_timer)
                return; /* during shutdown, routers still report that they stop */
        agent_clients_health_changed(a);
        if (!at_once && a->node.deadline_us == VRRP_NEVER) {
                sd_event_source_set_enabled(a->health_timer, SD_EVENT_OFF);
                return;
        }
        sd_event_source_set_time(a->health_timer, at_once ? 0 : a->node.deadline_us);
        sd_event_source_set_enabled(a->health_timer, SD_EVENT_ONESHOT);
}

/* Returns true if this node must release the VIP because its API server hangs or returns errors, just as
 * it does when connections are refused. Normally a healthier node preempts the owner. With transport ip
 * and preempt: never, the VIP only moves if its owner releases it. */
static bool must_release(const struct agent_group *g, enum vrrp_class from, enum vrrp_class to) {
        const struct health_item *api = &g->agent->health.item[HEALTH_API_SERVER];

        return g->vip->transport == VIP_TRANSPORT_IP && g->vip->preempt == VIP_PREEMPT_NEVER && to > from &&
               to == VRRP_DEGRADED && api->known && api->class == VRRP_DEGRADED;
}

void agent_health_tell(struct agent_group *g) {
        const struct agent *a = g->agent;

        vrrp_router_set_class(g->router, g->transport ? a->node.election : a->health.published,
                              a->health.reason);
}

static void on_election_changed(void *userdata) {
        struct agent *a = userdata;

        for (struct agent_group *g = a->groups; g < a->groups + a->n_groups; g++)
                if (g->router && g->transport)
                        agent_health_tell(g);
}

static void on_published(void *userdata, enum vrrp_class from, enum vrrp_class to, const char *reason) {
        struct agent *a = userdata;

        a->class_changes++;
        agent_record(a, &(struct journal_entry){ .priority = to > from ? LOG_WARNING : LOG_NOTICE,
                                                 .message_id = JOURNAL_ID_CLASS,
                                                 .what = "class",
                                                 .from = health_class_name(from),
                                                 .to = health_class_name(to),
                                                 .reason = reason });
        for (size_t i = 0; i < a->n_groups; i++) {
                struct agent_group *g = &a->groups[i];

                if (!g->router || g->transport)
                        continue;
                agent_health_tell(g);
                if (must_release(g, from, to))
                        (void)vrrp_router_give_up(g->router, 0, reason); /* no effect on a backup */
        }
        agent_balance_changed(a);
        agent_notify_status(a);
}

/* Logs a withheld fault, because the health status does not show why the VIP stays here. Waits until the
 * peers have had time to reply. */
static void log_withheld(struct agent *a, uint64_t now_us) {
        bool withheld;

        if (!a->health.withheld)
                a->withheld_since_us = 0;
        else if (!a->withheld_since_us)
                a->withheld_since_us = now_us;
        withheld = a->health.withheld && now_us > a->withheld_since_us + WITHHELD_US;
        if (withheld != a->withheld)
                agent_record(a, &(struct journal_entry){ .priority = withheld ? LOG_WARNING : LOG_NOTICE,
                                                         .what = "withheld",
                                                         .from = withheld ? "no" : "yes",
                                                         .to = withheld ? "yes" : "no",
                                                         .reason = a->health.reason });
        a->withheld = withheld;
}

static void on_report(void *userdata, enum health_check c, const struct health_result *r) {
        struct health_when now = agent_health_now();
        struct health_result result = *r;
        struct agent *a = userdata;

        agent_takeover_amend(a, c, &result);
        if (c == HEALTH_API_SERVER && result.outcome == HEALTH_OK && *a->probe_fault) {
                result.impact = HEALTH_MINOR;
                result.outcome = HEALTH_ERROR;
                result.detail = a->probe_fault;
        }
        identity_amend(a, c, &result);
        if (c == HEALTH_CLOCK)
                health_node_clock(&a->node, clock_probe_state(a->clock));
        health_node_result(&a->node, c, &result, now);
        log_withheld(a, now.us);
        agent_health_arm(a);
}

static int on_health_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent *a = userdata;
        struct health_when now;

        (void)s;
        (void)usec;
        agent_exchange_due(a);
        now = agent_health_now();
        health_node_tick(&a->node, now);
        log_withheld(a, now.us);
        agent_health_arm(a);
        return 0;
}

void agent_health_link(struct agent *a) {
        char detail[HEALTH_REASON];
        bool up = agent_links_check(a, detail);

        if (a->n_groups > 0)
                on_report(a, HEALTH_LINK,
                          &(struct health_result){ .outcome = up ? HEALTH_OK : HEALTH_DOWN,
                                                   .detail = detail,
                                                   .started_us = (uint64_t)monotonic_us() });
}

/* Initializes libcurl and its TLS library before the memory is locked, and only if a check uses HTTP. The
 * initialization takes memory, and milliseconds for which the router would have to wait. */
static int open_http(struct agent *a) {
        const struct config *c = a->config;
        bool asks = c->health.api_server.enabled || c->health.etcd.enabled || c->health.kubelet.enabled;

        return asks ? http_new(a->loop, &a->http) : 0;
}

int agent_health_init(struct agent *a) {
        static const struct health_node_ops ops = { .published = on_published,
                                                    .send = agent_exchange_send,
                                                    .probe = agent_exchange_probe,
                                                    .give_up = agent_exchange_give_up,
                                                    .moved = agent_moved,
                                                    .election_changed = on_election_changed };
        const struct config *c = a->config;
        struct health_params p = {
                .enabled = { [HEALTH_API_SERVER] = c->health.api_server.enabled && !c->witness,
                             [HEALTH_ETCD] = c->health.etcd.enabled,
                             [HEALTH_CLOCK] = c->health.clock.enabled,
                             [HEALTH_KUBELET] = c->health.kubelet.enabled,
                             [HEALTH_LINK] = c->vips.n > 0 },
                .fall = c->health.api_server.fall,
                .rise = c->health.api_server.rise,
                .interval_us = c->vips.n ? c->vips.items[0].interval_us : INTERVAL_US,
                .max_offset_s = c->time_max_offset_s,
                .timeout_us = { [HEALTH_API_SERVER] = c->health.api_server.timeout_us,
                                [HEALTH_ETCD] = c->health.etcd.timeout_us,
                                [HEALTH_KUBELET] = c->health.kubelet.timeout_us },
        };
        int r;

        if ((r = open_http(a)) < 0 || (r = identity_init(a)) < 0)
                return r;
        health_node_init(&a->node, &a->health, &p, &ops, a, agent_health_now());
        r = sd_event_add_time(a->loop, &a->health_timer, CLOCK_MONOTONIC, UINT64_MAX, ACCURACY_US,
                              on_health_timer, a);
        return r < 0 ? r : sd_event_source_set_enabled(a->health_timer, SD_EVENT_OFF);
}

static int check_url(const char *url, const char *field, struct error *e) {
        if (url && http_check_url(url) == 0)
                return 0;
        return error_set(e, EXIT_INPUT,
                         "invalid %s \"%s\": expected an http or https URL whose host is an IP address. "
                         "Health checks do not resolve host names",
                         field, url ? url : "");
}

static int open_api_server(struct agent *a, const struct probe_env *env, struct error *e) {
        const struct http_check *h = &a->config->health.api_server;
        struct http_request q = { .url = h->endpoint,
                                  .ca_file = h->ca_file,
                                  .cert_file = h->cert_file,
                                  .key_file = h->key_file,
                                  .timeout_us = h->timeout_us,
                                  .max_body = API_SERVER_BODY };
        int r;

        if (!h->enabled || a->config->witness)
                return 0;
        if ((r = check_url(h->endpoint, "health.apiServer.endpoint", e)) < 0 || (r = probe_fault_init(a)) < 0)
                return r;
        return http_probe_new(env, HEALTH_API_SERVER, &q, h->interval_us, true, &a->api_server);
}

static int open_kubelet(struct agent *a, const struct probe_env *env, struct error *e) {
        const struct plain_check *h = &a->config->health.kubelet;
        struct http_request q = { .url = h->endpoint, .timeout_us = h->timeout_us, .max_body = KUBELET_BODY };
        int r;

        if (!h->enabled)
                return 0;
        if ((r = check_url(h->endpoint, "health.kubelet.endpoint", e)) < 0)
                return r;
        return http_probe_new(env, HEALTH_KUBELET, &q, h->interval_us, false, &a->kubelet);
}

static int open_etcd(struct agent *a, const struct probe_env *env, struct error *e) {
        const struct plain_check *h = &a->config->health.etcd;
        int r;

        if (!h->enabled)
                return 0;
        if ((r = check_url(h->endpoint, "health.etcd.endpoint", e)) < 0)
                return r;
        return etcd_probe_new(env, h->endpoint, h->interval_us, h->timeout_us, &a->etcd);
}

static int open_clock(struct agent *a, const struct probe_env *env, struct error *e) {
        const struct config *c = a->config;

        (void)e;
        if (!c->health.clock.enabled)
                return 0;
        return clock_probe_new(env, c->health.clock.port, c->health.clock.interval_us, c->time_max_offset_s,
                               &a->clock);
}

int agent_probes_open(struct agent *a, struct error *e) {
        static int (*const openers[])(struct agent *, const struct probe_env *,
                                      struct error *) = { open_api_server, open_etcd, open_clock,
                                                          open_kubelet };
        struct probe_env env = { .loop = a->loop, .http = a->http, .report = on_report, .userdata = a };
        int r;

        *e = (struct error){ 0 };
        for (size_t i = 0; i < ARRAY_SIZE(openers); i++)
                if ((r = openers[i](a, &env, e)) < 0)
                        return *e->message ? r
                                           : error_set(e, EXIT_FAILED, "failed to start a health check: %s",
                                                       strerror(-r));
        return 0;
}

void agent_probes_close(struct agent *a) {
        http_probe_free(a->api_server);
        http_probe_free(a->kubelet);
        etcd_probe_free(a->etcd);
        clock_probe_free(a->clock);
        http_free(a->http);
        a->probe_fault_timer = sd_event_source_disable_unref(a->probe_fault_timer);
        a->identity_timer = sd_event_source_disable_unref(a->identity_timer);
        a->health_timer = sd_event_source_disable_unref(a->health_timer);
}
