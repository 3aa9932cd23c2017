#include "agent/failover/nodes/service.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/kube_admission.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/service_loop.h"
#include "agent/base/util/file.h"
#include "agent/failover/health/reads.h"
#include "agent/failover/nodes/leadership.h"
#include "agent/failover/nodes/listener.h"
#include "agent/failover/nodes/monitor.h"
#include "agent/failover/nodes/orders.h"
#include "agent/failover/nodes/probe.h"
#include "agent/failover/nodes/withdraw.h"
#include "agent/state/members/self.h"
#include <errno.h>
#include <sys/resource.h>
#include <sys/stat.h>

enum {
        CALL_MS = 3000,
        CHECK_MS = 700,
        RETRY_MS = 2000,
        REJECTED_RETRY_MS = 10000, /* an admission webhook may keep rejecting one write */
        RELOAD_ROUNDS = 200,       /* until admin.conf is read again, and the token is checked */
        RECHECK_ROUNDS = 10,
        RESTORE_ROUNDS = 67, /* until deleted objects of the probe are put back */
        INFORM_ATTEMPTS = 5,
        QUIET_MS = 10, /* without a change, until the cache counts as current */
        CA_MAX = 1 << 20,
};

struct service {
        struct monitor monitor; /* has a client only while its cache is complete */
        struct prober prober;
        struct dns_spreader dns;
        struct loss_listener *listener;
        struct leadership *leadership;
        struct orders orders;
        struct kube_watch *watch;
        struct kube_identity who; /* borrows the next three */
        char server[CONFIG_URL_SIZE], *ca, *token;
        bool remote;              /* uses the control plane endpoint, because there is no local API server */
        bool unreachable;         /* the last attempt got no response */
        bool has_quorum;          /* at the last check; a watch stays open without one */
        int64_t connected_us;     /* the end of the last attempt */
        unsigned inform_attempts; /* left until the next period begins */
        bool probe_is_ready;      /* its objects were applied in this period and connection */
        unsigned round;
        struct loss_state published;
};

/* ---- the connection ---- */

static void disconnect(struct service *s) {
        kube_watch_free(TAKE_PTR(s->watch));
        kube_free(TAKE_PTR(s->monitor.kube));
        free(TAKE_PTR(s->ca));
        secret_free(TAKE_PTR(s->token));
        s->monitor.rejected = s->probe_is_ready = false;
}

static void service_done(struct service *s) {
        disconnect(s);
        loss_listener_free(s->listener);
        leadership_free(s->leadership);
        kube_free(s->monitor.admin);
        prober_done(&s->prober);
        cache_done(&s->monitor.cache);
        dns_pods_done(&s->dns.pods);
}

static int log_in(struct service *s, struct error *e) {
        const struct config *c = s->monitor.config;
        CLEANUP(kube_freep) struct kube *admin = NULL;
        char path[PATH_MAX];
        int r = kube_open(KUBE_ADMIN_CONF, (s->remote ? config_endpoint_url : config_api_url)(c, s->server),
                          &admin, e);

        if (r < 0)
                return r;
        kube_limits(admin, CALL_MS, 0);
        if ((r = loss_account_prepare(admin, s->monitor.access, &s->token, e)) < 0)
                return r;
        snprintf(path, sizeof path, "%s/ca.crt", c->cert_dir);
        if ((r = file_read(path, CA_MAX, &s->ca, NULL)) < 0)
                return error_errno(e, r, NULL, "failed to read %s", path);
        s->who = (struct kube_identity){ .server = s->server, .ca_pem = s->ca, .token = s->token };
        return 0;
}

static int start_watches(struct service *s, struct error *e) {
        struct monitor *m = &s->monitor;
        const char *namespace = m->access == LOSS_ACCESS_ACT ? NULL : DNS_NAMESPACE;
        const struct kube_ref nodes = { "v1", "Node", NULL, NULL },
                              services = { "v1", "Service", namespace, NULL };
        const struct kube_ref slices = { "discovery.k8s.io/v1", "EndpointSlice", namespace, NULL };
        int r;

        cache_forget(&m->cache);
        if ((r = kube_watch_new(&s->who, &m->cache, &s->watch, e)) < 0 ||
            (r = kube_watch_add_fields(s->watch, &nodes, cache_node_fields, cache_node, e)) < 0)
                return r;
        cache_prune(&m->cache);
        if (m->config->witness || m->access == LOSS_ACCESS_WATCH)
                return 0;
        r = kube_watch_add_fields(s->watch, &services, cache_service_fields, cache_service, e);
        return r < 0 ? r : kube_watch_add_fields(s->watch, &slices, cache_slice_fields, cache_slice, e);
}

/* Prefers the local API server, which the loss of another machine does not interrupt. */
static void reconnect(struct service *s) {
        struct monitor *m = &s->monitor;
        struct error e;
        int r;

        s->remote = m->config->witness || (s->unreachable && !s->remote);
        disconnect(s);
        if ((r = log_in(s, &e)) < 0 || (r = start_watches(s, &e)) < 0 ||
            (r = kube_new(&s->who, &m->kube, &e)) < 0)
                disconnect(s);
        s->has_quorum = r == 0;
        s->unreachable = admission_api_is_down(r, &e); /* `triarch status` reports the API server's health */
        if (r == 0)
                monitor_log(m, "watching the nodes through %s", s->server);
        else if (!s->unreachable)
                monitor_log(m, "failed to watch the nodes: %s", e.message);
        s->connected_us = monotonic_us();
}

/* The loss of the VIP's holder breaks a remote watch. The vote must not wait for a new list then. */
static bool needs_connection(const struct service *s, bool urgent) {
        const int64_t age_ms = (monotonic_us() - s->connected_us) / 1000;

        if (s->monitor.rejected && age_ms >= REJECTED_RETRY_MS)
                return true;
        return !s->watch && age_ms >= RETRY_MS && !(urgent && s->remote && s->monitor.kube);
}

static bool is_detour(const struct service *s) {
        return s->remote && !s->monitor.config->witness;
}

/* Finds a revoked token before a failover needs it, and returns to the local API server. */
static void check_connection(struct service *s) {
        /* The name is not valid, so no tenant can assign a pod to that node. */
        static const struct kube_query no_pods = { .ref = { .api_version = "v1", .kind = "Pod" },
                                                   .node = "_",
                                                   .cached = true };
        struct monitor *m = &s->monitor;
        const bool detour = is_detour(s);
        CLEANUP(jread_decref) json_t *none = NULL;
        struct kube *k = detour ? m->admin : m->kube;
        struct error e;
        int r;

        if (!m->kube || m->access == LOSS_ACCESS_WATCH)
                return;
        kube_limits(k, CHECK_MS, 0);
        r = kube_get(k, &loss_ballots_ref, NULL, &e);
        s->has_quorum = r != -EAGAIN || detour;
        if (r == 0 &&
            m->access == LOSS_ACCESS_ACT) /* a member with another mode may have removed the binding */
                r = kube_query_list(k, &no_pods, &none, &e);
        m->rejected |= r != -EAGAIN && (detour || r < 0);
}

/* Applies changes to the cache until the round is over. A backlog may take one more round. */
static void follow(struct service *s, int64_t end_us) {
        const int64_t limit_us = monotonic_us() + 2000 * (int64_t)LOSS_ROUND_MS;
        int64_t quiet_us = monotonic_us() + QUIET_MS * INT64_C(1000), left_us;

        while ((left_us = (end_us > quiet_us ? end_us : quiet_us) - monotonic_us()) > 0 &&
               monotonic_us() < limit_us) {
                const unsigned before = s->monitor.cache.changes, wait_ms = (unsigned)(left_us / 1000 + 1);
                struct error e;

                if (!s->watch)
                        wait_pause(wait_ms);
                else if (kube_watch_run(s->watch, wait_ms, &e) < 0)
                        kube_watch_free(TAKE_PTR(s->watch));
                if (s->monitor.cache.changes != before)
                        quiet_us = monotonic_us() + QUIET_MS * INT64_C(1000);
        }
}

/* ---- the rounds ---- */

static void spread_dns(struct service *s) {
        struct monitor *m = &s->monitor;
        struct cached_node *n;
        struct error e;

        if (m->config->witness || m->config->dns_disabled || monotonic_us() < s->dns.list_us)
                return;
        if (dns_spread(&s->dns, m->admin, m->config, &e))
                monitor_log(m, "%s", e.message);
        for (size_t i = 0; i < m->cache.nodes.n; i++)
                ((struct cached_node *)m->cache.nodes.v[i])->runs_dns = false;
        for (size_t i = 0; i < s->dns.pods.n; i++)
                if ((n = cache_find(&m->cache.nodes, s->dns.pods.v[i].node)))
                        n->runs_dns = true;
}

/* Returns true if the master is out of the Service. */
static bool withdraw_sick_master(struct service *s, const struct vrrp_ip *ip, bool urgent) {
        struct monitor *m = &s->monitor;
        const struct withdrawal w = { .kube = m->kube,
                                      .config = m->config,
                                      .timeout_ms = urgent ? CHECK_MS : CALL_MS };
        const struct cached_node *node = cache_find_member(&m->cache, ip);
        enum api_endpoint endpoint;
        struct orders unused;
        struct error e;
        int r;

        if (node && node->evidence.exempt)
                return false;
        r = withdraw_api_server(&w, &m->cache, ip, &s->orders.self, &endpoint, &e);
        if (r < 0 && r != -EBUSY)
                monitor_log(m, "failed to withdraw %s from the kubernetes Service: %s", vrrp_ip_text(ip).v,
                            e.message);
        if (endpoint == API_ENDPOINT_WITHDRAWN)
                orders_exchange(m->config->socket_path, &(struct orders_result){ .withdrawn = *ip }, &unused);
        return endpoint != API_ENDPOINT_KEPT;
}

static void withdraw_sick_masters(struct service *s, bool urgent) {
        const struct config *c = s->monitor.config;
        struct orders_result result = { 0 };

        if (s->monitor.access != LOSS_ACCESS_ACT || c->witness || !s->watch)
                return;
        orders_exchange(c->socket_path, &result, &s->orders);
        result.all_withdrawn = s->orders.n_withdraw > 0;
        for (size_t i = 0; i < s->orders.n_withdraw; i++)
                result.all_withdrawn &= withdraw_sick_master(s, &s->orders.withdraw[i], urgent);
        if (result.all_withdrawn)
                orders_exchange(c->socket_path, &result, &s->orders);
}

static void prepare_probe(struct service *s) {
        struct monitor *m = &s->monitor;
        struct error e;
        int r;

        if (s->probe_is_ready || s->inform_attempts == 0 || !s->watch || m->config->witness)
                return;
        kube_limits(m->admin, CHECK_MS, 0);
        r = loss_probe_prepare(m->admin, &e);
        s->probe_is_ready = r == 0;
        if (r < 0 && !admission_api_is_down(r, &e))
                monitor_log(m, "failed to let the agents read the Lease " READS_LEASE ": %s", e.message);
}

/* Some deleted objects would otherwise be noticed only in a failover. The next attempt repeats a failure. */
static void restore_objects(struct service *s) {
        struct error unused;

        if (!s->watch || !s->has_quorum || s->monitor.config->witness)
                return;
        kube_limits(s->monitor.admin, CHECK_MS, 0);
        (void)loss_account_restore(s->monitor.admin, s->monitor.access, &unused);
}

static void inform_workers(struct service *s) {
        struct monitor *m = &s->monitor;
        struct error e;
        int r;

        if (s->inform_attempts == 0 || !s->watch || m->config->witness)
                return;
        kube_limits(m->admin, CHECK_MS, 0);
        r = loss_publish_enabled(m->admin, m->access == LOSS_ACCESS_ACT, &e);
        s->inform_attempts = r == -EAGAIN ? s->inform_attempts - 1 : 0;
        if (r < 0 && !admission_api_is_down(r, &e))
                monitor_log(m, "failed to publish nodeFailover for the workers: %s", e.message);
}

static void publish(struct service *s) {
        const time_t now = time(NULL), age = now - s->published.updated;
        struct loss_state state;
        struct error e;

        monitor_state(&s->monitor, &state);
        state.updated = s->published.updated;
        /* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison,cert-*): the padding is zeroed */
        if (age >= 0 && age < LOSS_STATE_REFRESH_S && !memcmp(&state, &s->published, sizeof state))
                return;
        state.updated = now;
        memcpy(&s->published, &state, sizeof state);
        if (loss_state_store(&state, &e) < 0)
                monitor_log(&s->monitor, "failed to publish the state of the nodes: %s: %s", e.file,
                            e.message);
}

static void run_round(struct service *s) {
        const int64_t end_us = monotonic_us() + LOSS_ROUND_MS * INT64_C(1000);
        struct monitor *m = &s->monitor;
        bool urgent;

        s->round++;
        if (m->access != LOSS_ACCESS_WATCH)
                node_probe_round(&s->prober, &m->cache, m->config->node_name, s->round);
        follow(s, end_us);
        urgent = monitor_assess(m);
        if (needs_connection(s, urgent)) {
                reconnect(s);
                return; /* the probes may be old now */
        }
        if (m->kube)
                monitor_act(m, urgent);
        withdraw_sick_masters(s, urgent);
        if (s->watch && s->has_quorum)
                publish(s);
        if (urgent)
                return;
        spread_dns(s);
        prepare_probe(s);
        inform_workers(s);
        if (s->round % RELOAD_ROUNDS == RELOAD_ROUNDS / 2)
                restore_objects(s);
        if (s->round % (s->has_quorum && !is_detour(s) ? RELOAD_ROUNDS : RECHECK_ROUNDS) == 0)
                check_connection(s);
}

static int64_t config_changed_ns(void) {
        struct stat st;

        return stat(TRIARCH_CONFIG_FILE, &st) < 0
                       ? 0
                       : st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
}

static enum loss_access access_of(const struct config *c) {
        if (c->node_failover == NODE_FAILOVER_DISABLED)
                return LOSS_ACCESS_WATCH;
        return c->node_failover == NODE_FAILOVER_ENABLED ? LOSS_ACCESS_ACT : LOSS_ACCESS_REPORT;
}

/* Serves for up to a minute with one configuration and one client certificate. */
static int attempt(struct config *c, void *userdata, struct error *e) {
        const int64_t changed_ns = config_changed_ns();
        struct service *s = userdata;
        struct monitor *m = &s->monitor;
        char server[CONFIG_URL_SIZE];

        kube_free(TAKE_PTR(m->admin));
        if (config_resolve(c, e) < 0 || self_require(c, e) < 0 ||
            kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &m->admin, e) < 0)
                return RETRY_MS; /* admin.conf may not exist yet */
        m->config = c;
        m->grace = node_grace_read("", c);
        if (!s->listener &&
            loss_listener_start(KUBE_ADMIN_CONF, c->witness ? NULL : server, &s->listener, e) < 0)
                monitor_log(m, "%s", e->message);
        if (!s->leadership && leadership_start(c, &s->leadership, e) < 0)
                monitor_log(m, "%s", e->message);
        leadership_configure(s->leadership, c);
        if (m->access != access_of(c)) {
                m->access = access_of(c);
                m->voted = false;
                disconnect(s);
                prober_done(&s->prober);
                cache_done(&m->cache);
        }
        for (unsigned i = 0; i < RELOAD_ROUNDS && config_changed_ns() == changed_ns; i++) {
                /* After a failure only once a minute, because a webhook that hangs delays the round. */
                if (i == 0 || (i % RESTORE_ROUNDS == 0 && s->probe_is_ready)) {
                        s->inform_attempts = INFORM_ATTEMPTS;
                        s->probe_is_ready = false;
                }
                run_round(s);
        }
        return 0;
}

int loss_service_run(dns_lock_holder_fn lock_holder, struct error *e) {
        CLEANUP(service_done)
        struct service s = { .dns.lock_holder = lock_holder, .monitor.dns = &s.dns.pods };
        struct rlimit files;

        if (getrlimit(RLIMIT_NOFILE, &files) == 0) /* a round may need three sockets for each node */
                setrlimit(RLIMIT_NOFILE, &(struct rlimit){ files.rlim_max, files.rlim_max });
        curl_global_init(CURL_GLOBAL_DEFAULT);
        return service_loop_run(attempt, &s, e);
}
