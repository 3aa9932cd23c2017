/* Load balancing of the API server. The owner of the control plane's VIP distributes new connections among
 * the reachable, healthy masters. The loop selects the targets. The worker applies them, because that may
 * block. */
#include "agent/base/config/follow.h"
#include "agent/failover/balance/rules.h"
#include "agent/failover/daemon/priv.h"
#include "agent/machine/host/forwarding.h"
#include "vrrp/link/clock.h"
#include <errno.h>

enum { TICK_US = 100000, RETRY_TICKS = 50, TICK_ACCURACY_US = 10000, REACHABLE_INTERVALS = 5 };
enum { FORWARDING_TICKS = 10 };

struct agent_balance {
        struct agent *agent;
        sd_event_source *timer;
        struct balance_kernel *kernel; /* used only by the worker */
        struct balance wanted, given;  /* given: last passed to the worker */
        bool busy, checking_forwarding;
        unsigned ticks; /* ticks since the last attempt */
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
                        return vrrp_now_us() <
                               s->peers[i].last_us + (uint64_t)REACHABLE_INTERVALS * s->interval_us;
        return false;
}

static bool is_eligible(const struct agent *a, const struct agent_transport *t,
                        const struct vrrp_router_status *s, const struct vrrp_list_member *m) {
        const struct exchange_peer *x;

        if (m->witness || agent_takeover_fails(a, m->id))
                return false;
        if (m->id == t->self)
                return a->health.published == VRRP_HEALTHY;
        x = exchange_find(&a->node.exchange, m->id);
        return x && exchange_fresh(x, agent_health_now().us) && is_reachable(s, m->id) &&
               x->report.class == VRRP_HEALTHY && !x->report.standby;
}

static void add_targets(const struct agent_group *g, const struct vrrp_router_status *s, struct balance *b) {
        const struct agent_transport *t = g->transport;

        for (size_t i = 0; i < t->list.n; i++) {
                const struct vrrp_list_member *m = &t->list.v[i];

                if (m->id == t->self)
                        b->self = m->address;
                if (is_eligible(g->agent, t, s, m) && b->n_targets < BALANCE_TARGETS)
                        b->targets[b->n_targets++] = m->address;
        }
}

/* Computes the desired rules. They are empty unless this node holds the VIP, or may get it back after a
 * pause: without any NAT rule, the kernel also stops translating the open connections. */
static void decide(const struct agent *a, struct balance *ret) {
        const struct agent_group *g = group_of(a);
        struct vrrp_router_status s;

        *ret = (struct balance){ .port = a->config->bind_port };
        if (!g)
                return;
        vrrp_router_status(g->router, &s);
        if (s.state != VRRP_ACTIVE) {
                if (s.keeps_connections && a->balance)
                        *ret = a->balance->given;
                return;
        }
        add_targets(g, &s, ret);
        for (size_t i = 0; i < g->vip->n_addresses && ret->n_vips < BALANCE_VIPS; i++)
                if (g->vip->addresses[i].ip.family == ret->self.family)
                        ret->vips[ret->n_vips++] = g->vip->addresses[i].ip;
}

/* ---- in the worker ---- */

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
        if (!b->kernel && (r = balance_kernel_new(&b->kernel, j->why)) < 0)
                return r;
        if (*j->why) {
                char unused[BALANCE_ERROR];

                balance_kernel_set(b->kernel, &j->want, unused);
                return -EHOSTUNREACH;
        }
        return balance_kernel_set(b->kernel, &j->want, j->why);
}

static void update(struct agent_balance *b);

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
        log_result(b, r, j->why);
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

        decide(b->agent, &b->wanted);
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
        sd_event_source_set_time(s, usec + TICK_US);
        return sd_event_source_set_enabled(s, SD_EVENT_ONESHOT);
}

void agent_balance_changed(struct agent *a) {
        if (a->balance)
                update(a->balance);
}

int agent_balance_init(struct agent *a) {
        struct agent_balance *b;
        int r;

        if (!a->config->api_load_balancing)
                return 0;
        if (!(b = calloc(1, sizeof *b)))
                return -ENOMEM;
        b->agent = a;
        decide(a, &b->given);
        r = sd_event_add_time(a->loop, &b->timer, CLOCK_MONOTONIC, agent_now_us(a), TICK_ACCURACY_US,
                              on_timer, b);
        if (r < 0) {
                free(b);
                return r;
        }
        a->balance = b;
        return 0;
}

const struct balance *agent_balance_now(const struct agent *a, const char **ret_problem) {
        const struct agent_balance *b = a->balance;

        *ret_problem = b ? b->problem : "";
        return b && !b->busy && !*b->problem ? &b->given : NULL;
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
