/* Load balancing of the API server. The owner of the control plane's VIP distributes new connections among
 * the reachable, healthy masters (balance/rules.h). The loop selects the targets. The worker applies them,
 * because that may block. */
#include "agent/base/config/follow.h"
#include "agent/failover/balance/forwarded.h"
#include "agent/failover/balance/rules.h"
#include "agent/failover/daemon/priv.h"
#include "agent/machine/host/forwarding.h"
#include "vrrp/link/clock.h"
#include <errno.h>

enum { RETRY_TICKS = 50, FORWARDING_TICKS = 10, LOG_US = 600000000 };
constexpr uint64_t REACHABLE_INTERVALS = 5;

struct agent_balance {
        struct agent *agent;
        sd_event_source *timer;
        struct balance_kernel *kernel; /* used only by the worker */
        struct balance wanted, given;  /* given: last passed to the worker */
        bool busy, checking_forwarding;
        uint64_t diverted_us; /* the last time; 0 once no diverted connection is left */
        uint64_t logged_us;   /* of the last diversion that was logged */
        unsigned ticks;       /* ticks since the last attempt */
        char problem[BALANCE_ERROR];
};
struct job {
        struct agent_balance *b;
        struct balance want;
        char interface[IF_NAMESIZE];
        char why[BALANCE_ERROR];
};

/* ---- selecting the targets ---- */

static struct agent_group *group_of(const struct agent *a) {
        const struct vip_config *v = config_vip(a->config);

        for (size_t i = 0; i < a->n_groups; i++)
                if (a->groups[i].vip == v && a->groups[i].transport && a->groups[i].router)
                        return &a->groups[i];
        return NULL;
}

static bool is_reachable(const struct vrrp_router_status *s, uint64_t id) {
        for (size_t i = 0; i < s->n_peers; i++)
                if (s->peers[i].id == id)
                        return vrrp_now_us() < s->peers[i].last_us + REACHABLE_INTERVALS * s->interval_us;
        return false;
}

static bool is_eligible(const struct agent *a, const struct agent_transport *t,
                        const struct vrrp_router_status *s, const struct vrrp_list_member *m) {
        const struct exchange_peer *x;

        if (m->witness || agent_takeover_fails(a, m->id))
                return false;
        if (!a->config->api_load_balancing && !agent_roles_diverts_to(a, m->id))
                return false;
        if (m->id == t->self)
                return a->health.published == VRRP_HEALTHY;
        x = exchange_find(&a->node.exchange, m->id);
        return x && exchange_fresh(x, agent_health_now().us) && is_reachable(s, m->id) &&
               x->report.class == VRRP_HEALTHY && !x->report.standby;
}

void agent_balance_targets(const struct agent_group *g, const struct vrrp_router_status *s,
                           struct balance *b) {
        const struct agent_transport *t = g->transport;

        for (size_t i = 0; i < t->list.n; i++) {
                const struct vrrp_list_member *m = &t->list.v[i];

                if (m->id == t->self)
                        b->self = m->address;
                if (is_eligible(g->agent, t, s, m) && b->n_targets < BALANCE_TARGETS)
                        b->targets[b->n_targets++] = m->address;
                if (!g->agent->config->api_load_balancing && b->n_members < BALANCE_TARGETS)
                        b->members[b->n_members++] = m->address;
        }
}

/* Computes the desired rules. They are empty unless this node holds the VIP, or may get it back after a
 * pause: without any NAT rule, the kernel also stops translating the open connections. */
static void decide(const struct agent *a, struct balance *ret) {
        const struct agent_group *g = group_of(a);
        struct vrrp_router_status s;

        /* Even without rules, the address selects the family of the table that is removed. */
        *ret = (struct balance){ .port = a->config->bind_port, .self = a->balance->wanted.self };
        if (!g || !(a->config->api_load_balancing || a->balance->diverted_us))
                return;
        vrrp_router_status(g->router, &s);
        if (s.state != VRRP_ACTIVE) {
                if (s.keeps_connections)
                        *ret = a->balance->given;
                return;
        }
        agent_balance_targets(g, &s, ret);
        for (size_t i = 0; i < g->vip->n_addresses && ret->n_vips < BALANCE_VIPS; i++)
                if (g->vip->addresses[i].ip.family == ret->self.family)
                        ret->vips[ret->n_vips++] = g->vip->addresses[i].ip;
}

/* ---- in the worker ---- */

/* A connection may be diverted only if clients.c can reset it, which needs access to its conntrack entry. */
static int load_kernel(struct agent_balance *b, char why[BALANCE_ERROR]) {
        const int r = b->agent->config->api_load_balancing ? 0 : forwarded_check();

        if (r >= 0)
                return balance_kernel_new(&b->kernel, why);
        snprintf(why, BALANCE_ERROR,
                 "failed to read the conntrack table: %s. Load the kernel module nf_conntrack_netlink",
                 strerror(-r));
        return r;
}

static int work(void *arg) {
        struct job *j = arg;
        struct agent_balance *b = j->b;
        char sysctl[HOST_FORWARDING_KEY];
        int r;

        if (balance_spreads(&j->want) && !host_forwards(j->want.self.family, j->interface, sysctl)) {
                j->want.n_targets = 0; /* forwarded packets would be dropped */
                snprintf(j->why, sizeof j->why,
                         "IP forwarding is disabled on this machine. Set sysctl %s to 1", sysctl);
        }
        if (!b->kernel && !balance_spreads(&j->want))
                return *j->why ? -EHOSTUNREACH : 0;
        if (!b->kernel && (r = load_kernel(b, j->why)) < 0)
                return r;
        if (*j->why) {
                char unused[BALANCE_ERROR];

                balance_kernel_set(b->kernel, &j->want, unused);
                return -EHOSTUNREACH;
        }
        return balance_kernel_set(b->kernel, &j->want, j->why);
}

/* Runs at the start, because the cause of a diversion may be a disk that would block the worker. */
static int load_library(void *arg) {
        struct agent_balance *b = arg;
        char unused[BALANCE_ERROR];

        return b->kernel ? 0 : load_kernel(b, unused);
}

/* A failure is reported when the library is needed. */
static void library_loaded(void *arg, int r) {
        (void)arg;
        (void)r;
}

static void keep(void *arg) {
        (void)arg;
}

static void update(struct agent_balance *b);

/* Brief stalls can be frequent. */
static void log_diversion(struct agent_balance *b, int r, const char *why) {
        const uint64_t now_us = vrrp_now_us();
        char text[HISTORY_REASON] =
                "sending new connections to the other API servers, because this one's reads stall";

        if (!balance_spreads(&b->given) || (b->logged_us && now_us < b->logged_us + LOG_US))
                return;
        b->logged_us = now_us;
        if (r < 0)
                snprintf(text, sizeof text, "cannot send new connections to the other API servers: %.150s",
                         why);
        agent_note(b->agent, r < 0 ? LOG_WARNING : LOG_NOTICE, "balance", text);
}

static void log_result(struct agent_balance *b, int r, const char *why) {
        char text[HISTORY_REASON] = "sending all API server connections to this master";
        size_t used = 0;

        if (r < 0 && strcmp(why, b->problem) != 0)
                agent_note(b->agent, LOG_ERR, "balance", why);
        snprintf(b->problem, sizeof b->problem, "%s", r < 0 ? why : "");
        if (r < 0)
                return;
        for (size_t i = 0; balance_spreads(&b->given) && i < b->given.n_targets && used < sizeof text; i++)
                used += (size_t)snprintf(text + used, sizeof text - used, "%s%s",
                                         i ? ", " : "balancing API server connections across ",
                                         vrrp_ip_text(&b->given.targets[i]).v);
        if (b->given.n_vips)
                agent_note(b->agent, LOG_NOTICE, "balance", text);
}

static void done(void *arg, int r) {
        struct job *j = arg;
        struct agent_balance *b = j->b;

        b->busy = false;
        b->ticks = 0;
        if (b->agent->config->api_load_balancing)
                log_result(b, r, j->why);
        else
                log_diversion(b, r, j->why);
        free(j);
        update(b);
}

static void drop(void *arg) {
        free(arg);
}

static struct job *job_new(struct agent_balance *b) {
        const struct agent_group *g = group_of(b->agent);
        struct job *j = calloc(1, sizeof *j);

        if (!j)
                return NULL;
        *j = (struct job){ .b = b, .want = b->wanted };
        if (g)
                config_interface_name(g->vip, j->interface);
        return j;
}

static void update(struct agent_balance *b) {
        struct job *j;

        if (agent_roles_diverts(b->agent))
                b->diverted_us = vrrp_now_us();
        decide(b->agent, &b->wanted);
        if (!b->wanted.n_vips)
                b->diverted_us = 0;
        if (b->busy || balance_equal(&b->wanted, &b->given) || !(j = job_new(b)))
                return;
        if (worker_run(b->agent->worker, &(struct worker_job){ work, done, drop, j }) < 0) {
                free(j);
                return;
        }
        b->busy = true;
        b->given = b->wanted;
}

static int read_forwarding(void *arg) {
        const struct job *j = arg;
        char unused[HOST_FORWARDING_KEY];

        return host_forwards(j->want.self.family, j->interface, unused) ? 0 : -EHOSTUNREACH;
}

/* ---- in the loop ---- */

static void forwarding_read(void *arg, int r) {
        CLEANUP(freep) struct job *j = arg;

        j->b->checking_forwarding = false;
        if (r == 0 || j->b->busy || !balance_spreads(&j->b->given))
                return;
        j->b->given = (struct balance){ 0 }; /* work() then removes the rules */
        update(j->b);
}

/* Forwarding can be turned off while the rules are in place. */
static void check_forwarding(struct agent_balance *b) {
        struct job *j = b->checking_forwarding ? NULL : job_new(b);

        if (!j)
                return;
        b->checking_forwarding =
                worker_run(b->agent->worker,
                           &(struct worker_job){ read_forwarding, forwarding_read, drop, j }) == 0;
        if (!b->checking_forwarding)
                free(j);
}

static int on_timer(sd_event_source *s, uint64_t usec, void *userdata) {
        struct agent_balance *b = userdata;

        b->ticks++;
        if (!*b->problem && balance_spreads(&b->wanted) && b->ticks % FORWARDING_TICKS == 0)
                check_forwarding(b);
        if (*b->problem && b->ticks >= RETRY_TICKS && !b->busy)
                b->given = (struct balance){ 0 }; /* retry: the cause may have been fixed */
        update(b);
        sd_event_source_set_time(s, usec + AGENT_SOON_US);
        return sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
}

void agent_balance_changed(struct agent *a) {
        if (a->balance)
                update(a->balance);
}

int agent_balance_init(struct agent *a) {
        const struct config *c = a->config;
        struct agent_balance *b;

        if (!c->api_load_balancing && (!c->cluster || c->witness || c->vips.n == 0))
                return 0;
        if (!(b = a->balance = calloc(1, sizeof *b)))
                return -ENOMEM;
        b->agent = a;
        decide(a, &b->given);
        if (!c->api_load_balancing)
                return worker_run(a->worker, &(struct worker_job){ load_library, library_loaded, keep, b });
        return sd_event_add_time(a->loop, &b->timer, CLOCK_MONOTONIC, agent_now_us(a), AGENT_ACCURACY_US,
                                 on_timer, b);
}

const struct balance *agent_balance_now(const struct agent *a, const char **ret_problem) {
        const struct agent_balance *b = a->config->api_load_balancing ? a->balance : NULL;

        *ret_problem = b ? b->problem : "";
        return b && !b->busy && !*b->problem ? &b->given : NULL;
}

bool agent_balance_translates(const struct agent *a) {
        return a->balance && balance_translates(&a->balance->given);
}

void agent_balance_unused(struct agent *a, uint64_t begun_us) {
        struct agent_balance *b = a->balance;

        if (!b->diverted_us || begun_us < b->diverted_us + AGENT_ROUTINE_US)
                return;
        b->diverted_us = 0;
        update(b);
}

/* Call this after the worker has stopped, because the worker uses the state. */
void agent_balance_done(struct agent *a) {
        if (!a->balance)
                return;
        sd_event_source_disable_unref(a->balance->timer);
        balance_kernel_free(a->balance->kernel);
        free(a->balance);
        a->balance = NULL;
}
