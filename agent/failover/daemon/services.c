#include "agent/failover/daemon/services.h"
#include "agent/base/config/skips.h"
#include "agent/failover/daemon/bringup.h"
#include "vrrp/link/clock.h"
#include <errno.h>

/* Logs to the journal only. Sixteen addresses would push the VIP's events out of the history. */
static void log_event(const struct service_group *g, struct journal_entry e) {
        char text[512];

        if (e.to)
                snprintf(text, sizeof text, "Service address %s: %s -> %s: %s", vrrp_ip_text(g->ip).v, e.from,
                         e.to, e.reason);
        else
                snprintf(text, sizeof text, "Service address %s: %s", vrrp_ip_text(g->ip).v, e.reason);
        e.what = "service";
        e.message = text;
        journal_send(&g->services->agent->journal, &e);
}

static void on_state(void *userdata, enum vrrp_state from, enum vrrp_state to, const char *reason) {
        struct service_group *g = userdata;

        g->active = to == VRRP_ACTIVE;
        g->outranked_us = 0;
        if (from == VRRP_ACTIVE || to == VRRP_ACTIVE)
                log_event(g, (struct journal_entry){ .priority = LOG_NOTICE,
                                                     .from = vrrp_fsm_state_name(from),
                                                     .to = vrrp_fsm_state_name(to),
                                                     .reason = reason ? reason : "" });
}

static void on_notice(void *userdata, const char *text) {
        log_event(userdata, (struct journal_entry){ .priority = LOG_WARNING, .reason = text });
}

static int on_store_list(void *userdata, const struct vrrp_list *list) {
        const struct service_group *g = userdata;

        return agent_transport_store(g->services->transport, list);
}

static void on_opened(void *userdata) {
        const struct service_group *g = userdata;

        agent_bringup_job_ended(g->services->agent);
}

/* ---- placement ---- */

static bool is_witness(const struct agent_services *s) {
        const struct vrrp_list_member *m =
                s->transport ? vrrp_list_find(&s->transport->list, s->transport->self) : NULL;

        return s->agent->config->witness || (m && m->witness);
}

/* A replacement of kube-proxy serves the Services' ports, but the health port only as an option. The table
 * knows better than the configuration: kube-proxy may have been skipped on another master, or deleted. */
static bool expects_answer(const struct agent_services *s, const struct proxy_probe *probe) {
        if (probe->local || s->health_port_served)
                return true;
        if (s->table.proxy == TABLE_PROXY_UNKNOWN)
                return !config_omits_proxy(s->agent->config);
        return s->table.proxy == TABLE_PROXY_INSTALLED;
}

static const char *missing_sysctl(const struct service_group *g) {
        const struct forwarding_off *off = &g->services->forwarding_off;

        return g->ip->family == AF_INET6 ? off->ipv6 : off->ipv4;
}

static enum placement_health health_of(const struct service_group *g) {
        const struct agent_services *s = g->services;
        const struct proxy_probe *probe = g->probe.local ? &g->probe : &s->proxy;

        return placement_health(&(struct placement_facts){
                .witness = is_witness(s),
                .unlisted = s->unlisted,
                .other_cluster = identity_is_fault(s->agent->identity.state),
                .filtered = s->filtered,
                .no_forwarding = *missing_sysctl(g) != '\0',
                .has_table = s->has_table,
                .cordoned = s->table.cordoned,
                .leaving = s->standby || s->maintenance,
                .proxy = expects_answer(s, probe) ? &probe->answers : NULL,
                .asked_since_us = probe->since_us,
                .now_us = vrrp_now_us(),
        });
}

static uint8_t priority_of(const struct service_group *g) {
        const struct agent_transport *t = g->services->transport;

        return placement_effective_priority(
                placement_priority(&t->list, t->self, (size_t)(g - g->services->groups)), g->health);
}

static void set_health(struct service_group *g, enum placement_health health) {
        g->health = health;
        vrrp_router_standby(g->router, health <= PLACEMENT_NO_FILTER);
        vrrp_router_set_priority(g->router, priority_of(g));
        vrrp_router_set_class(g->router, placement_class(health), placement_health_text(health));
}

/* Hands the address to a healthier master at once, and to its preferred master when placement_returns()
 * allows it. The lease's own preemption has one delay for both. */
static void hand_over(struct service_group *g) {
        const enum vrrp_class own = placement_class(g->health);
        const uint64_t now_us = vrrp_now_us();
        const struct vrrp_peer *better;
        struct vrrp_router_status status;

        vrrp_router_status(g->router, &status);
        better = placement_better_peer(&status, &g->services->transport->list, own, now_us);
        if (!better)
                g->outranked_us = 0;
        else if (placement_is_urgent(better, g->health))
                (void)vrrp_router_give_up(g->router, better->id, placement_health_text(g->health));
        else if (!g->outranked_us)
                g->outranked_us = now_us;
        else if (placement_returns(g->assigned, g->services->agent->config->service_failback,
                                   now_us - g->outranked_us))
                (void)vrrp_router_give_up(g->router, better->id,
                                          "a master with a higher priority is available");
}

void services_place(struct agent_services *s) {
        *s->obstacle = '\0';
        for (struct service_group *g = s->groups; g < s->groups + s->n; g++) {
                const enum placement_health health = health_of(g);

                if (g->router && !*s->obstacle)
                        vrrp_router_obstacle(g->router, s->obstacle, sizeof s->obstacle);
                if (g->assigned && *missing_sysctl(g) && !*s->obstacle)
                        snprintf(s->obstacle, sizeof s->obstacle,
                                 "IP forwarding is disabled. Run `sysctl -w %s=1`, and add that setting to a "
                                 "file in /etc/sysctl.d",
                                 missing_sysctl(g));
                if (g->router && health != g->health)
                        set_health(g, health);
                if (g->active)
                        hand_over(g);
        }
}

void agent_services_standby(struct agent *a, bool on) {
        if (!a->services)
                return;
        a->services->standby = on;
        services_place(a->services);
}

void agent_services_maintenance(struct agent *a, bool on) {
        if (!a->services)
                return;
        a->services->maintenance = on;
        services_place(a->services);
}

/* ---- the routers ---- */

static void report_failure(const struct service_group *g, int r) {
        snprintf(g->services->problem, sizeof g->services->problem,
                 "failed to start the virtual router for %s: %s", vrrp_ip_text(g->ip).v, strerror(-r));
}

static void create_group(struct service_group *g, const struct vip_config *v) {
        static const struct vrrp_router_ops ops = { .state_changed = on_state,
                                                    .notice = on_notice,
                                                    .store_list = on_store_list,
                                                    .opened = on_opened };
        const struct agent_services *s = g->services;
        const struct vrrp_router_params p = {
                .group = pool_lease_group(g->ip),
                .priority = priority_of(g),
                .interval_us = v->interval_us,
                .removal_us = v->removal_us,
                .preempt = VRRP_PREEMPT_HEALTH,
                .accept =
                        true, /* accept: false would also drop the replies to this master's own connections */
                .transport = VRRP_TRANSPORT_SEALED,
                .election = VRRP_ELECTION_MAJORITY,
                .vips = { *g->ip },
                .n_vips = 1,
                .interface = v->interface,
                .self = v->self,
                .sealed = s->transport->sealed,
                .member = s->transport->self,
                .list = s->transport->list,
                .witness = is_witness(s),
        };
        int r = vrrp_router_new(s->agent->host, &p, &ops, g, &g->opening);

        if (r < 0)
                report_failure(g, r);
        else
                agent_bringup_job_begun(s->agent);
}

static void start_group(struct service_group *g) {
        int r = vrrp_router_opened(g->opening);

        if (r < 0) {
                vrrp_router_free(TAKE_PTR(g->opening));
                report_failure(g, r);
                return;
        }
        g->router = TAKE_PTR(g->opening);
        vrrp_router_list(g->router, &g->services->transport->list); /* it may have changed meanwhile */
        set_health(g, health_of(g));
        vrrp_router_start(g->router);
}

void agent_services_create(struct agent *a) {
        struct agent_services *s = a->services;

        if (!s || !a->groups[0].router)
                return;
        if (!s->transport) {
                s->transport = a->groups[0].transport;
                if (!is_witness(s))
                        services_inputs_start(s);
        }
        for (struct service_group *g = s->groups; g < s->groups + s->n; g++)
                if (!g->router)
                        create_group(g, a->groups[0].vip);
}

bool agent_services_start(struct agent *a) {
        struct agent_services *s = a->services;
        bool incomplete = false;

        if (!s || !s->transport)
                return false;
        for (struct service_group *g = s->groups; g < s->groups + s->n; g++) {
                if (g->opening)
                        start_group(g);
                incomplete |= !g->router;
        }
        if (!incomplete && (s->filtered || is_witness(s)))
                *s->problem = '\0';
        return incomplete;
}

/* Implements the last point of lease rule 16. Only the first VIP group tells the lost machines of a recovery.
 */
void agent_services_storing(struct agent *a, const struct agent_transport *t, const struct vrrp_list *list) {
        struct agent_services *s = a->services;

        if (!s || s->transport != t)
                return;
        s->unlisted = !vrrp_list_find(list, t->self);
        services_tick_within(s, 0); /* this may be a router's callback */
}

void agent_services_list(struct agent *a, const struct agent_transport *t) {
        struct agent_services *s = a->services;

        for (size_t i = 0; s && s->transport == t && i < s->n; i++)
                if (s->groups[i].router) {
                        vrrp_router_list(s->groups[i].router, &t->list);
                        vrrp_router_set_priority(s->groups[i].router, priority_of(&s->groups[i]));
                }
}

int agent_services_init(struct agent *a) {
        const struct config *c = a->config;
        struct agent_services *s;

        if (c->pool.n == 0)
                return 0;
        if (!(s = a->services = calloc(1, sizeof *s)))
                return -ENOMEM;
        s->agent = a;
        s->standby = config_vip(c)->standby;
        for (; s->n < c->pool.n; s->n++)
                s->groups[s->n] = (struct service_group){ .services = s, .ip = &c->pool.v[s->n] };
        return c->witness ? 0 : services_inputs_init(s);
}

void agent_services_stop(struct agent *a) {
        for (size_t i = 0; a->services && i < a->services->n; i++)
                if (a->services->groups[i].router)
                        vrrp_router_stop(a->services->groups[i].router);
}

void agent_services_done(struct agent *a) {
        struct agent_services *s = a->services;

        if (!s)
                return;
        for (size_t i = 0; i < s->n; i++) {
                vrrp_router_free(s->groups[i].router);
                vrrp_router_free(s->groups[i].opening);
        }
        services_inputs_done(s); /* removes the filter only after the addresses */
        free(TAKE_PTR(a->services));
}
