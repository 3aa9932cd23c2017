#include "agent/failover/dns/service.h"
#include "agent/base/clients/agent.h"
#include "agent/base/clients/curl.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/node_name.h"
#include "agent/base/common/paths.h"
#include "agent/base/config/service_loop.h"
#include "agent/base/config/settings.h"
#include "agent/failover/dns/failover.h"
#include "agent/failover/dns/monitor.h"
#include "agent/failover/dns/move.h"
#include <errno.h>

enum {
        /* etcd drops a write that it forwarded to a dead leader, and would report that only after 7 s. */
        URGENT_MS = 700,
        MOVE_MS = 5000,
        LIST_ROUNDS = 10,    /* between two listings of the pods */
        CALM_ROUNDS = 20,    /* in addition, while the pods are spread and answer the probes */
        NODES_ROUNDS = 30,   /* between two listings of the nodes while no pod can move */
        RELOAD_ROUNDS = 200, /* until the configuration and admin.conf are read again */
        RETRY_MS = 2000,
        CONFLICT_TRIES = 4, /* the other masters change the same slices */
};

struct service {
        const struct config *config;
        dns_lock_holder_fn lock_holder;
        struct kube *kube;
        struct dns_pods pods;
        struct dns_monitor monitor;
        unsigned next_list, next_calm_list, next_spread; /* in rounds from now */
        char logged[sizeof((struct error){ 0 }).message];
};

static void service_done(struct service *s) {
        kube_free(s->kube);
        dns_pods_done(&s->pods);
}

static void log_once(struct service *s, const char *text) {
        if (strcmp(s->logged, text) != 0)
                clean_line(stdout, "%s", text);
        fflush(stdout);
        snprintf(s->logged, sizeof s->logged, "%s", text);
}

static void log_failover(struct service *s, const char *node, const struct dns_changes *c,
                         const struct error *failure) {
        char text[sizeof s->logged];

        if (*c->services)
                snprintf(text, sizeof text, "%.253s is down: removed its CoreDNS pods from the Service%s %s",
                         node, strchr(c->services, ' ') ? "s" : "", c->services);
        else
                snprintf(text, sizeof text, "%.253s is down: no Service has a ready CoreDNS endpoint there%s",
                         node, c->pods_marked ? ". Marked its pods as not ready" : "");
        if (*c->services || !failure)
                log_once(s, text);
        if (!failure)
                return;
        snprintf(text, sizeof text,
                 "%.253s is down, but the failover of its CoreDNS pods is incomplete: %.600s", node,
                 failure->message);
        log_once(s, text);
}

/* Tries again in each round until the write succeeds or the machine answers. */
static void fail_over(struct service *s, struct dns_target *t) {
        CLEANUP(jread_decref) json_t *report = NULL;
        struct dns_changes changes = { 0 };
        struct error e;
        int r = -EBUSY;

        if (agent_status(s->config->socket_path, &report, &e) == 0 && dns_agent_vetoes(report, t->node))
                return;
        kube_limits(s->kube, t->silent < 4 * DNS_SILENT_ROUNDS ? URGENT_MS : MOVE_MS, 0);
        for (unsigned i = 0; i < CONFLICT_TRIES && r == -EBUSY; i++)
                r = dns_failover(s->kube, &s->pods, t->node, &changes, &e);
        log_failover(s, t->node, &changes, r < 0 ? &e : NULL);
        t->armed = r < 0;
}

static int spread(struct service *s, struct error *e) {
        const struct kube_ref all_nodes = { .api_version = "v1", .kind = "Node" };
        CLEANUP(jread_decref) json_t *nodes = NULL;
        char holder[NODE_NAME_SIZE];
        struct dns_plan plan;
        int r;

        kube_limits(s->kube, MOVE_MS, 0);
        if ((r = kube_list(s->kube, &all_nodes, &nodes, e)) < 0)
                return r;
        plan = dns_plan_spread(&s->pods, nodes, "", time(NULL));
        if (plan.action == DNS_SURGE) {
                if ((r = s->lock_holder(s->config, URGENT_MS, holder, sizeof holder, e)) < 0)
                        return r;
                plan = dns_plan_spread(&s->pods, nodes, holder, time(NULL));
        }
        /* The list of nodes is large in a large cluster. */
        s->next_spread = plan.action == DNS_DONE && json_array_size(nodes) > 8 ? NODES_ROUNDS : 0;
        return dns_perform(s->kube, &s->pods, &plan, e);
}

static bool is_settled(const struct dns_pods *pods) {
        for (size_t i = 0; i < pods->n; i++)
                if (!pods->v[i].ready)
                        return false;
        return pods->n > 1 && !dns_needs_spreading(pods);
}

static void reconcile(struct service *s) {
        struct error e;
        int r;

        s->next_list = LIST_ROUNDS;
        s->next_calm_list = 0;
        kube_limits(s->kube, URGENT_MS, 0);
        if (dns_pods_load(s->kube, &s->pods, &e) < 0) /* `triarch status` reports the API server's health */
                return;
        dns_monitor_update(&s->monitor, &s->pods);
        if (is_settled(&s->pods))
                s->next_calm_list = LIST_ROUNDS + CALM_ROUNDS;
        if (s->next_spread || !dns_needs_spreading(&s->pods))
                return;
        if ((r = spread(s, &e)) != 0)
                log_once(s, e.message);
        if (r < 0)
                s->next_spread = NODES_ROUNDS;
}

/* A machine that has just fallen silent may take etcd's leader with it, and delay every other request. */
static bool is_suspicious(const struct dns_monitor *m) {
        for (const struct dns_target *t = m->v; t < m->v + m->n; t++)
                if (t->armed && t->silent > 0 && t->silent < 3 * DNS_SILENT_ROUNDS)
                        return true;
        return false;
}

static void run_round(struct service *s) {
        struct dns_target *down;

        if (!dns_monitor_is_calm(&s->monitor))
                s->next_calm_list = 0;
        if (!s->next_list && !s->next_calm_list && !is_suspicious(&s->monitor))
                reconcile(s);
        dns_monitor_round(&s->monitor);
        if ((down = dns_monitor_down(&s->monitor)))
                fail_over(s, down);
        s->next_list -= s->next_list > 0;
        s->next_calm_list -= s->next_calm_list > 0;
        s->next_spread -= s->next_spread > 0;
}

/* Serves for about a minute with one configuration and one client certificate. */
static int serve(struct service *s, struct config *c, struct error *e) {
        char server[CONFIG_URL_SIZE];
        int r;

        kube_free(TAKE_PTR(s->kube));
        if ((r = config_resolve(c, e)) < 0 ||
            (r = kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &s->kube, e)) < 0)
                return r;
        s->config = c;
        s->monitor.api_port = c->bind_port;
        s->monitor.own_node = c->node_name;
        for (unsigned i = 0; i < RELOAD_ROUNDS; i++)
                run_round(s);
        return 0;
}

static int attempt(struct config *c, void *userdata, struct error *e) {
        if (c->witness)
                return SERVICE_LOOP_EXIT;
        if (c->dns_disabled) /* `config apply` may enable it */
                return RELOAD_ROUNDS * DNS_ROUND_MS;
        return serve(userdata, c, e) < 0 ? RETRY_MS : 0; /* admin.conf may not exist yet */
}

int dns_service_run(dns_lock_holder_fn lock_holder, struct error *e) {
        CLEANUP(service_done) struct service s = { .lock_holder = lock_holder };

        curl_global_init(CURL_GLOBAL_DEFAULT);
        return service_loop_run(attempt, &s, e);
}
