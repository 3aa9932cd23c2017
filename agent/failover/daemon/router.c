/* The agent's virtual routers: their parameters and their event callbacks. */
#include "agent/failover/daemon/bringup.h"
#include "agent/failover/daemon/links.h"
#include "agent/state/members/passwords.h"
#include "vrrp/link/clock.h"
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>

/* Detects a health-triggered move when there is no health exchange: this node releases the VIP while it is
 * unhealthy, or takes it over from a less healthy node. */
static bool is_health_move(const struct agent_group *g, enum vrrp_state from, enum vrrp_state to) {
        struct vrrp_router_status s;
        enum vrrp_class own = g->agent->health.published;
        uint64_t now = vrrp_now_us();

        if (from == VRRP_ACTIVE)
                return to == VRRP_BACKUP && own != VRRP_HEALTHY;
        if (to != VRRP_ACTIVE)
                return false;
        vrrp_router_status(g->router, &s);
        for (size_t i = 0; i < s.n_peers; i++)
                if (s.peers[i].last_us + AGENT_FRESH_INTERVALS * s.interval_us > now &&
                    s.peers[i].class > own)
                        return true;
        return false;
}

/* Records an event. With several groups, prefixes the reason with the VIP, as in "10.0.0.9: REASON". */
static void record(struct agent_group *g, const struct journal_entry *e) {
        struct journal_entry named = *e;
        char text[HISTORY_REASON];

        if (g->agent->n_groups != 1) {
                snprintf(text, sizeof text, "%s: %s", agent_group_name(g).v, e->reason);
                named.reason = text;
        }
        agent_record(g->agent, &named);
}

static void on_state(void *userdata, enum vrrp_state from, enum vrrp_state to, const char *reason) {
        struct agent_group *g = userdata;
        struct agent *a = g->agent;

        if (to == VRRP_ACTIVE)
                g->became_active++;
        if (from == VRRP_ACTIVE)
                g->lost_active++;
        if (!a->exchange && is_health_move(g, from, to))
                health_moved(&a->health, agent_now_us(a));
        record(g, &(struct journal_entry){ .priority = LOG_NOTICE,
                                           .message_id = JOURNAL_ID_STATE,
                                           .what = "state",
                                           .from = vrrp_fsm_state_name(from),
                                           .to = vrrp_fsm_state_name(to),
                                           .reason = reason ? reason : "" });
        agent_exchange_changed(a);
        agent_balance_changed(a);
        agent_clients_role_changed(g);
        agent_overview_role_changed(g, from, reason ? reason : "");
        agent_notify_status(a);
}

static void on_link(void *userdata, bool up) {
        struct agent_group *g = userdata;

        g->link_up = up;
        record(g, &(struct journal_entry){ .priority = up ? LOG_NOTICE : LOG_WARNING,
                                           .what = "link",
                                           .from = up ? "down" : "up",
                                           .to = up ? "up" : "down",
                                           .reason = g->vip->interface });
        if (!up)
                agent_health_link(g->agent);
        if (up && g->transport) { /* a recreated interface needs new sockets */
                g->transport->incomplete = true;
                agent_recheck(g->agent);
        }
}

static void on_notice(void *userdata, const char *text) {
        record(userdata, &(struct journal_entry){ .priority = LOG_WARNING,
                                                  .message_id = JOURNAL_ID_NOTICE,
                                                  .what = "notice",
                                                  .reason = text });
}

static int on_store_list(void *userdata, const struct vrrp_list *list) {
        struct agent_group *g = userdata;

        return agent_transport_store(g->transport, list);
}

static void on_interface(void *userdata) {
        struct agent_group *g = userdata;

        agent_links_changed(g->agent);
}

static void on_opened(void *userdata) {
        struct agent_group *g = userdata;

        agent_bringup_job_ended(g->agent);
}

static const struct vrrp_router_ops router_ops = { on_state,      on_link,      on_notice,
                                                   on_store_list, on_interface, on_opened };

/* ---- parameters ---- */

static enum vrrp_preempt preempt(enum vip_preempt p) {
        static const enum vrrp_preempt map[] = { [VIP_PREEMPT_HEALTH] = VRRP_PREEMPT_HEALTH,
                                                 [VIP_PREEMPT_ALWAYS] = VRRP_PREEMPT_ALWAYS,
                                                 [VIP_PREEMPT_NEVER] = VRRP_PREEMPT_NEVER };

        return map[p];
}

static bool is_witness(const struct agent_group *g) {
        const struct member *m = config_member(g->vip, g->agent->config->node_name);
        const struct vrrp_list_member *l =
                g->transport ? vrrp_list_find(&g->transport->list, g->transport->self) : NULL;

        return g->agent->config->witness || (l ? l->witness : m && m->witness);
}

static void set_addresses(const struct agent_group *g, struct vrrp_router_params *p) {
        const struct vip_config *v = g->vip;

        for (size_t i = 0; i < v->n_addresses && p->n_vips < VRRP_MAX_VIPS; i++)
                if (g->family == AF_UNSPEC || g->family == v->addresses[i].ip.family)
                        p->vips[p->n_vips++] = v->addresses[i].ip;
        if (g->family == AF_UNSPEC || g->family == v->self.family)
                p->self = v->self;
}

static void set_ip(const struct agent_group *g, struct vrrp_router_params *p) {
        const struct vip_config *v = g->vip;

        p->transport = VRRP_TRANSPORT_IP;
        p->election = VRRP_ELECTION_PRIORITY;
        p->version = v->version;
        p->sum = v->checksum == VIP_CHECKSUM_RFC9568 ? VRRP_SUM_MESSAGE : VRRP_SUM_PSEUDO_HEADER;
        /* Only an address from the member list is fixed. A detected address may change, and the router
         * follows it. */
        if (!config_member(v, g->agent->config->node_name))
                p->self = (struct vrrp_ip){ 0 };
        for (size_t i = 0; v->unicast && i < v->n_members && p->n_peers < VRRP_MAX_MEMBERS; i++)
                if (strcmp(v->members[i].name, g->agent->config->node_name) != 0 &&
                    v->members[i].address.family == g->family)
                        p->peers[p->n_peers++] = v->members[i].address;
}

static void set_sealed(const struct agent_group *g, struct vrrp_router_params *p) {
        p->transport = VRRP_TRANSPORT_SEALED;
        p->election =
                g->vip->election == VIP_ELECTION_MAJORITY ? VRRP_ELECTION_MAJORITY : VRRP_ELECTION_PRIORITY;
        p->sealed = g->transport->sealed;
        p->member = g->transport->self;
        p->list = g->transport->list;
        p->witness = is_witness(g);
        p->removal_us = g->vip->removal_us;
}

static void set_params(const struct agent_group *g, struct vrrp_router_params *p) {
        const struct vip_config *v = g->vip;

        *p = (struct vrrp_router_params){
                .vrid = v->vrid,
                .priority = v->priority,
                .interval_us = v->interval_us,
                .preempt = preempt(v->preempt),
                .preempt_delay_us = v->preempt_delay_us,
                .accept = v->accept,
                .virtual_mac = v->virtual_mac,
                .interface = v->interface,
                .password = g->password,
                .keep = g->agent->keep && v->election != VIP_ELECTION_MAJORITY,
        };
        set_addresses(g, p);
        if (v->transport == VIP_TRANSPORT_SEALED)
                set_sealed(g, p);
        else
                set_ip(g, p);
}

/* ---- groups ---- */

struct vrrp_ip_text agent_group_name(const struct agent_group *g) {
        const struct vip_config *v = g->vip;

        for (size_t i = 0; i < v->n_addresses; i++)
                if (g->family == AF_UNSPEC || g->family == v->addresses[i].ip.family)
                        return vrrp_ip_text(&v->addresses[i].ip);
        return (struct vrrp_ip_text){ "" };
}

static bool has_family(const struct vip_config *v, uint8_t family) {
        for (size_t i = 0; i < v->n_addresses; i++)
                if (v->addresses[i].ip.family == family)
                        return true;
        return false;
}

static void add_group(struct agent *a, struct vip_config *v, uint8_t family) {
        struct agent_group *g = &a->groups[a->n_groups++];

        *g = (struct agent_group){ .agent = a, .vip = v, .family = family, .standby = v->standby };
        snprintf(g->configured, sizeof g->configured, "%s", v->interface ? v->interface : "");
}

int agent_groups_init(struct agent *a) {
        struct config *c = a->config;

        a->groups = calloc(2 * c->vips.n + 1, sizeof *a->groups);
        if (!a->groups)
                return -ENOMEM;
        for (size_t i = 0; i < c->vips.n; i++) {
                struct vip_config *v = &c->vips.items[i];

                if (v->transport == VIP_TRANSPORT_SEALED)
                        add_group(a, v, AF_UNSPEC);
                else {
                        if (has_family(v, AF_INET))
                                add_group(a, v, AF_INET);
                        if (has_family(v, AF_INET6))
                                add_group(a, v, AF_INET6);
                }
        }
        return 0;
}

static int not_yet(struct agent_group *g, const char *why) {
        bool changed = strncmp(g->problem, why, sizeof g->problem - 1) != 0;

        g->resolved = false;
        snprintf(g->problem, sizeof g->problem, "%.*s", (int)sizeof g->problem - 1, why);
        if (changed)
                record(g, &(struct journal_entry){
                                  .priority = LOG_WARNING, .what = "agent", .reason = g->problem });
        return 1;
}

/* During boot, an interface may exist but be down or have no usable address. */
static bool not_up(int r) {
        return r == -ENETDOWN || r == -ENETUNREACH || r == -EHOSTUNREACH || r == -EADDRNOTAVAIL;
}

/* Handles an error of a new router. Returns 1 if the group can try again, or a negative errno. */
static int router_failed(struct agent_group *g, int r, struct error *e) {
        const struct vip_config *v = g->vip;
        char why[80];

        if (r == -ENODEV)
                return not_yet(g, "the network interface does not exist yet");
        if (not_up(r)) {
                snprintf(why, sizeof why, "%s is not up yet: %s", v->interface, strerror(-r));
                return not_yet(g, why);
        }
        if (r == -EOPNOTSUPP)
                return not_yet(g, "accept: false requires nftables and Linux 5.12 or later, which this "
                                  "kernel does not provide");
        if (r == -EADDRINUSE && v->virtual_mac)
                return not_yet(g, "another macvlan interface already has the virtual MAC address, for "
                                  "example from keepalived's use_vmac. Stop that program, or delete the "
                                  "interface that it left behind (see `ip link show type macvlan`)");
        return error_set(e, EXIT_FAILED, "failed to start the virtual router for VIP %s on %s: %s%s",
                         agent_group_name(g).v, v->interface, strerror(-r),
                         r == -EPERM ? ". The agent needs CAP_NET_ADMIN and CAP_NET_RAW" : "");
}

int agent_group_create(struct agent_group *g, struct error *e) {
        struct vrrp_router_params p;
        int r;

        if (!g->resolved)
                return 0;
        g->resolved = false;
        if (g->vip->transport == VIP_TRANSPORT_SEALED && !g->transport &&
            (r = agent_transport_open(g->agent, g->vip, &g->transport, e)) != 0)
                return r < 0 ? r : not_yet(g, e->message);
        set_params(g, &p);
        r = vrrp_router_new(g->agent->host, &p, &router_ops, g, &g->opening);
        explicit_bzero(&p.password, sizeof p.password);
        explicit_bzero(&g->password, sizeof g->password);
        if (r < 0)
                return router_failed(g, r, e);
        agent_bringup_job_begun(g->agent);
        return 0;
}

int agent_group_start(struct agent_group *g, struct error *e) {
        struct agent *a = g->agent;
        struct vrrp_router_status s;
        int r;

        if (!g->opening)
                return 0;
        r = vrrp_router_opened(g->opening);
        if (r < 0 || *a->retired) {
                vrrp_router_free(TAKE_PTR(g->opening));
                return r < 0 ? router_failed(g, r, e) : not_yet(g, a->retired);
        }
        g->router = TAKE_PTR(g->opening);
        g->problem[0] = '\0';
        if (g->transport) /* the list may have changed while the router was opening */
                vrrp_router_list(g->router, &g->transport->list);
        agent_health_tell(g);
        agent_group_standby(g, g->standby);
        vrrp_router_start(g->router);
        if (a->lost)
                agent_lost_apply(g);
        vrrp_router_status(g->router, &s);
        g->link_up = s.link_up;
        agent_links_changed(a);
        return 0;
}

void agent_group_standby(struct agent_group *g, bool on) {
        g->standby = on;
        agent_exchange_changed(g->agent);
        if (g->router) /* the lease protocol handles witnesses itself */
                vrrp_router_standby(g->router,
                                    on || identity_is_fault(g->agent->identity.state) ||
                                            (is_witness(g) && g->vip->election != VIP_ELECTION_MAJORITY));
}

static bool is_running(const struct ifaddrs *addresses, const char *interface) {
        for (const struct ifaddrs *i = addresses; interface && i; i = i->ifa_next)
                if (!strcmp(i->ifa_name, interface) && i->ifa_flags & IFF_RUNNING)
                        return true;
        return false;
}

/* An unhealthy node would lose the VIP that it takes over, so the previous program keeps the VIP until
 * this node is healthy. */
static int wait_until_healthy(struct agent_group *g, const struct ifaddrs *interfaces, struct error *e) {
        g->link_up = is_running(interfaces, g->vip->interface);
        if (g->link_up)
                return not_yet(g, "waiting for this machine to become healthy");
        error_set(e, EXIT_FAILED, "link is down on %s. Set the interface up", g->vip->interface);
        return not_yet(g, e->message);
}

struct password_job {
        struct agent_group *group;
        struct vrrp_password password;
        struct error e;
};

static int read_password(void *arg) {
        struct password_job *x = arg;

        return passwords_load(x->group->vip->key_file, x->group->vip->vrid, &x->password, &x->e);
}

static void drop_password(void *arg) {
        explicit_bzero(arg, sizeof(struct password_job));
        free(arg);
}

static void password_read(void *arg, int r) {
        struct password_job *x = arg;

        if (r < 0)
                not_yet(x->group, x->e.message);
        else
                x->group->password = x->password;
        agent_bringup_job_ended(x->group->agent);
        drop_password(x);
}

/* Without its password, the router would ignore the others and become a second owner. A group that finds the
 * worker's queue full tries again in the next round. */
static int prepare_password(struct agent_group *g) {
        struct password_job *x = calloc(1, sizeof *x);

        if (x)
                x->group = g;
        if (!x || worker_run(g->agent->worker,
                             &(struct worker_job){ read_password, password_read, drop_password, x }) < 0) {
                free(x);
                return not_yet(g, "waiting to read the VRRP password");
        }
        agent_bringup_job_begun(g->agent);
        return 0;
}

int agent_group_resolve(struct agent_group *g, const struct ifaddrs *interfaces,
                        const struct local_addresses *addresses, struct error *e) {
        struct agent *a = g->agent;
        int r;

        if (*a->retired)
                return not_yet(g, a->retired);
        if (config_resolve_vip(a->config, g->vip, addresses, e) < 0)
                return not_yet(g, e->message); /* the interface or its address may appear later */
        if (a->keep && a->health.published != VRRP_HEALTHY)
                return wait_until_healthy(g, interfaces, e);
        g->resolved = true;
        if (g->vip->transport == VIP_TRANSPORT_IP)
                return g->vip->key_file ? prepare_password(g) : 0;
        if (!g->transport && (r = agent_transport_prepare(a, g->vip, e)) != 0)
                return r < 0 ? r : not_yet(g, e->message);
        return 0;
}

void agent_groups_stop(struct agent *a) {
        for (size_t i = 0; i < a->n_groups; i++)
                if (a->groups[i].router)
                        vrrp_router_stop(a->groups[i].router);
}

void agent_groups_done(struct agent *a) {
        agent_links_done(a);
        for (size_t i = 0; i < a->n_groups; i++) {
                vrrp_router_free(a->groups[i].router);
                vrrp_router_free(a->groups[i].opening);
        }
        vrrp_host_free(a->host); /* also frees the transports */
        free(a->groups);
}
