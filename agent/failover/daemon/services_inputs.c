/* The inputs for the placement of Service addresses: the allocator's table, kube-proxy's answers, whether
 * the packet filter is installed, and whether the kernel forwards. */
#include "agent/base/common/paths.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/yaml.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/follow.h"
#include "agent/base/util/file.h"
#include "agent/failover/daemon/services.h"
#include "agent/failover/services/filter.h"
#include "vrrp/link/clock.h"
#include <errno.h>

enum {
        PROBE_TIMEOUT_US = 1000000,
        PROBE_BODY = 512,
        INSTALL_AGAIN_US = 10000000,
};

void services_tick_within(struct agent_services *s, uint64_t us) {
        uint64_t at = agent_now_us(s->agent) + us, armed = 0;

        if (s->timer && (sd_event_source_get_time(s->timer, &armed) < 0 || at < armed))
                sd_event_source_set_time(s->timer, at);
}

/* ---- kube-proxy ---- */

static void send_local_probes(struct agent_services *s);

/* Queries the Services' ports at once if their answers may have changed. */
static void note_sync(struct agent_services *s, const struct proxy_sync *sync) {
        if (*sync->v && !strcmp(sync->v, s->proxy_sync.v)) {
                for (size_t i = 0; i < s->n; i++)
                        proxy_answers_confirm(&s->groups[i].probe.answers, s->proxy_changed_us,
                                              vrrp_now_us());
                return;
        }
        s->proxy_sync = *sync;
        s->proxy_changed_us = vrrp_now_us();
        send_local_probes(s);
}

/* A replacement that stops answering has failed, but kube-proxy also stops when it is uninstalled. */
static void note_health_port(struct agent_services *s, bool answered) {
        if (answered || s->had_kube_proxy)
                s->health_port_served = answered;
}

static void on_answer(void *userdata, const struct http_result *r) {
        struct proxy_probe *p = userdata;
        const struct proxy_answers before = p->answers;
        struct proxy_sync sync = { "" };
        bool counts = r->failure == HTTP_ANSWERED && (p->local || proxy_sync_parse(r->body, &sync));

        p->call = NULL;
        proxy_answers_record(&p->answers, p->local, counts ? r->status : 0, vrrp_now_us());
        if (!p->local) {
                note_health_port(p->services, r->failure == HTTP_ANSWERED);
                note_sync(p->services, p->answers.conclusive_us ? &sync : &(struct proxy_sync){ "" });
        }
        if (p->answers.no_pod != before.no_pod || p->answers.last_us > before.last_us + PLACEMENT_SILENT_US ||
            !p->answers.last_us != !before.last_us) {
                services_place(p->services);
                services_tick_within(p->services, AGENT_SOON_US);
        }
}

static void probe_reset(struct proxy_probe *p, struct agent_services *s, const char *host, unsigned port,
                        bool local) {
        char server[CONFIG_HOST_PORT_SIZE];

        http_call_free(p->call);
        *p = (struct proxy_probe){ .services = s, .local = local, .since_us = vrrp_now_us() };
        if (!port)
                return;
        snprintf(p->url, sizeof p->url, "http://%s/healthz", config_host_port(host, port, server));
        p->request = (struct http_request){ .url = p->url,
                                            .timeout_us = PROBE_TIMEOUT_US,
                                            .max_body = PROBE_BODY };
}

static void probe_send(struct proxy_probe *p) {
        if (p->request.url && !p->call)
                (void)http_get(p->services->http, &p->request, on_answer, p, &p->call);
}

/* Returns true if the next request should follow quickly, because the port or a new Service's first pod is
 * likely to become ready soon. */
static bool probe_is_starting(const struct proxy_probe *p) {
        return p->request.url && vrrp_now_us() < p->since_us + PLACEMENT_SILENT_US &&
               (!p->answers.last_us || p->answers.no_pod > 0);
}

static void send_local_probes(struct agent_services *s) {
        for (size_t i = 0; i < s->n; i++)
                if (!proxy_answers_are_current(&s->groups[i].probe.answers, s->proxy_changed_us,
                                               vrrp_now_us()))
                        probe_send(&s->groups[i].probe);
}

/* Returns the port of healthzBindAddress, and its host in `host` unless that is a wildcard. */
static unsigned read_healthz_address(const char *text, char host[256]) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *n = NULL;
        char given[256];
        uint16_t port;

        if (text && ydocs_parse(text, strlen(text), "", &docs, NULL) == 0 && docs.n > 0)
                n = ynode_get(docs.items[0], "healthzBindAddress");
        if (!n || n->kind != YNODE_SCALAR || config_parse_host_port(n->value, given, &port))
                return PORT_PROXY_HEALTHZ;
        if (given[strspn(given, "0.:")])
                memcpy(host, given, sizeof given);
        return port ? port : PORT_PROXY_HEALTHZ;
}

/* ---- the table ---- */

struct reading {
        struct agent_services *services;
        struct service_table table;
};

static int read_table(void *arg) {
        CLEANUP(freep) char *text = NULL;
        struct reading *x = arg;
        size_t size;
        int r = file_read(TRIARCH_SERVICES_FILE, TABLE_TEXT_MAX, &text, &size);

        return r < 0 ? r : table_parse(text, size, &x->table);
}

/* In nftables mode, kube-proxy opens a healthCheckNodePort only on the node IP. */
static void use_table(struct agent_services *s, const struct service_table *table) {
        uint16_t before[POOL_MAX] = { 0 };

        for (size_t i = 0; i < s->n; i++)
                before[i] = s->groups[i].assigned ? s->groups[i].assigned->health_port : 0;
        s->table = *table;
        s->has_table = true;
        s->had_kube_proxy |= table->proxy == TABLE_PROXY_INSTALLED;
        for (size_t i = 0; i < s->n; i++) {
                struct service_group *g = &s->groups[i];
                uint16_t port;

                g->assigned = table_find(&s->table, g->ip);
                port = g->assigned ? g->assigned->health_port : 0;
                if (port != before[i])
                        probe_reset(&g->probe, s, vrrp_ip_text(&s->transport->address).v, port, port != 0);
        }
        services_place(s);
        services_tick_within(s, 0);
}

static void table_read(void *arg, int r) {
        CLEANUP(freep) struct reading *x = arg;
        char text[HISTORY_REASON];

        if (r == 0)
                use_table(x->services, &x->table);
        else if (r != -ENOENT) {
                snprintf(text, sizeof text, "failed to read " TRIARCH_SERVICES_FILE ": %s", strerror(-r));
                agent_note(x->services->agent, LOG_WARNING, "notice", text);
        }
}

void agent_services_reload(struct agent *a) {
        struct reading *x = a->services && a->services->proxy.services ? calloc(1, sizeof *x) : NULL;

        if (!x)
                return;
        x->services = a->services;
        if (worker_run(a->worker, &(struct worker_job){ read_table, table_read, free, x }) < 0)
                free(x);
}

/* ---- the packet filter ---- */

struct installation {
        struct agent_services *services;
        char *text;
        struct balance_kernel *nft;
        char why[BALANCE_ERROR];
};

static void installation_free(void *arg) {
        struct installation *x = arg;

        balance_kernel_free(x->nft);
        free(x->text);
        free(x);
}

static int install(void *arg) {
        struct installation *x = arg;
        int r = balance_kernel_new(&x->nft, x->why);

        return r < 0 ? r : balance_kernel_run(x->nft, x->text, x->why);
}

static void installed(void *arg, int r) {
        struct installation *x = arg;
        struct agent_services *s = x->services;
        bool first = !*s->problem;

        s->installing = false;
        s->filtered = r == 0;
        *s->problem = '\0';
        if (r == 0)
                s->nft = TAKE_PTR(x->nft);
        else
                snprintf(s->problem, sizeof s->problem,
                         "failed to install the packet filter, which needs libnftables 0.9.9 and Linux 5.12: "
                         "%.160s",
                         x->why);
        if (r < 0 && first)
                agent_note(s->agent, LOG_ERR, "notice", s->problem);
        installation_free(x);
        services_place(s);
}

static void ensure_filter(struct agent_services *s) {
        struct installation *x;

        if (s->filtered || s->installing || vrrp_now_us() < s->install_us || !(x = calloc(1, sizeof *x)))
                return;
        s->install_us = vrrp_now_us() + INSTALL_AGAIN_US;
        x->services = s;
        x->text = filter_text(s->agent->config);
        s->installing =
                x->text && worker_run(s->agent->worker,
                                      &(struct worker_job){ install, installed, installation_free, x }) == 0;
        if (!s->installing)
                installation_free(x);
}

/* ---- IP forwarding ---- */

struct forwarding_query {
        struct agent_services *services;
        char interface[IF_NAMESIZE];
        struct forwarding_off off;
};

static int read_forwarding(void *arg) {
        struct forwarding_query *x = arg;

        host_forwards(AF_INET, x->interface, x->off.ipv4);
        host_forwards(AF_INET6, x->interface, x->off.ipv6);
        return 0;
}

static void forwarding_read(void *arg, int r) {
        CLEANUP(freep) struct forwarding_query *x = arg;
        struct agent_services *s = x->services;

        (void)r;
        s->reading_forwarding = false;
        if (!memcmp(&s->forwarding_off, &x->off, sizeof x->off))
                return;
        s->forwarding_off = x->off;
        services_place(s);
}

static void check_forwarding(struct agent_services *s) {
        struct forwarding_query *x = s->reading_forwarding ? NULL : calloc(1, sizeof *x);

        if (!x)
                return;
        x->services = s;
        config_interface_name(s->agent->groups[0].vip, x->interface);
        s->reading_forwarding =
                worker_run(s->agent->worker,
                           &(struct worker_job){ read_forwarding, forwarding_read, free, x }) == 0;
        if (!s->reading_forwarding)
                free(x);
}

/* ---- the timer ---- */

static int on_tick(sd_event_source *source, uint64_t usec, void *userdata) {
        struct agent_services *s = userdata;
        bool quick = probe_is_starting(&s->proxy);

        (void)usec;
        probe_send(&s->proxy);
        send_local_probes(s);
        for (size_t i = 0; i < s->n; i++)
                quick |= probe_is_starting(&s->groups[i].probe);
        sd_event_source_set_time(source, agent_now_us(s->agent) + (quick ? AGENT_SOON_US : AGENT_ROUTINE_US));
        check_forwarding(s); /* first, because the filter makes this master eligible */
        ensure_filter(s);
        services_place(s);
        return 0;
}

int services_inputs_init(struct agent_services *s) {
        int r = http_new(s->agent->loop, &s->http);

        if (r < 0 || (r = sd_event_add_time(s->agent->loop, &s->timer, CLOCK_MONOTONIC, UINT64_MAX,
                                            AGENT_ACCURACY_US, on_tick, s)) < 0)
                return r;
        return sd_event_source_set_enabled(s->timer, SD_EVENT_ON);
}

void services_inputs_start(struct agent_services *s) {
        char host[256];
        unsigned port;

        if (!s->http)
                return;
        snprintf(host, sizeof host, "%s", vrrp_ip_text(&s->transport->address).v);
        port = read_healthz_address(s->agent->config->kube_proxy_config_text, host);
        probe_reset(&s->proxy, s, host, port, false);
        agent_services_reload(s->agent);
        services_tick_within(s, 0);
}

void services_inputs_done(struct agent_services *s) {
        http_call_free(s->proxy.call);
        for (size_t i = 0; i < s->n; i++)
                http_call_free(s->groups[i].probe.call);
        http_free(s->http);
        sd_event_source_disable_unref(s->timer);
        balance_kernel_free(s->nft);
}
