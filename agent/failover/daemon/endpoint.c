/* What clients of the control plane endpoint need besides an API server: the VIP, a load balancer on its
 * port, the KMS, and a route back to them. */
#include "agent/failover/daemon/takeover_priv.h"
#include "vrrp/link/netlink.h"

/* A rollout can change the endpoint without restarting the agent. It keeps the previous name in all
 * certificates until a later change. */
void endpoint_follow(const struct agent *a) {
        const struct summary *s = agent_overview_summary(a);
        struct agent_takeover *t = a->takeover;

        if (!s || !*s->endpoint_host || s->written_s <= t->started_s)
                return;
        memcpy(t->endpoint_host, s->endpoint_host, sizeof t->endpoint_host);
        t->endpoint_port = (uint16_t)s->endpoint_port;
}

/* The agent resolves no names. The configuration demands that a name resolves to the VIP. */
struct vrrp_ip endpoint_vip(const struct agent *a) {
        const struct vip_config *v = config_vip(a->config);
        struct vrrp_ip ip;

        return vrrp_ip_parse(a->takeover->endpoint_host, &ip) == 0 && config_is_vip(v, &ip)
                       ? ip
                       : v->addresses[0].ip;
}

static bool has_balancer(const struct agent *a) {
        const uint16_t port = a->takeover->endpoint_port;

        return port != a->config->bind_port && port == config_vip(a->config)->balancer_port;
}

static bool vip_is_on_link(const struct agent *a) {
        const struct vrrp_interface *link =
                a->groups->router ? vrrp_router_interface(a->groups->router) : NULL;
        const struct vrrp_ip vip = endpoint_vip(a);

        for (size_t i = 0; link && i < link->n_addresses; i++) {
                const struct vrrp_found *own = &link->addresses[i];

                if (!own->ours && vrrp_ip_same_network(&own->address, &vip, own->prefix))
                        return true;
        }
        return false;
}

static bool must_reach_vip(const struct agent *a) {
        const struct vip_config *v = config_vip(a->config);
        struct vrrp_ip ip;

        if (!v->accept)
                return false;
        if (vrrp_ip_parse(a->takeover->endpoint_host, &ip) == 0)
                return config_is_vip(v, &ip);
        return (a->takeover->endpoint_port == a->config->bind_port || has_balancer(a)) && vip_is_on_link(a);
}

static void probe_balancer(const struct agent *a, size_t self, uint64_t holder) {
        struct agent_takeover *t = a->takeover;
        const enum port_state state = port_probe_finish(&t->balancer),
                              own = port_probe_finish(&t->own_balancer);
        const struct vrrp_ip vip = endpoint_vip(a);

        if (!has_balancer(a)) {
                t->probes.balancer = BALANCER_NONE;
                t->own_balancer_state = PORT_NOT_PROBED;
                return;
        }
        t->probes.reaches_vip |= state == PORT_CONNECTED;
        t->probes.balancer = state == PORT_NO_CONNECTION && t->balancer_holder == holder ? BALANCER_FAILS
                                                                                         : BALANCER_ACCEPTS;
        t->balancer_holder = holder;
        if (holder && holder != a->exchange->self)
                port_probe_start(&t->balancer, a->loop, &vip, t->endpoint_port);
        /* A balancer may listen only on the VIP. */
        if (own == PORT_CONNECTED || t->own_balancer_state != PORT_NOT_PROBED)
                t->own_balancer_state = own;
        port_probe_start(&t->own_balancer, a->loop, &t->state.list.v[self].address, t->endpoint_port);
}

void endpoint_probe(const struct agent *a, uint64_t holder) {
        struct agent_takeover *t = a->takeover;
        const size_t self = takeover_index(&t->state, a->exchange->self);

        if (!t->probing || self == t->state.list.n)
                return;
        t->probes.reaches_vip |= must_reach_vip(a);
        probe_balancer(a, self, holder);
        if (t->ready[self].has_kms)
                kms_probe_start(&t->kms, a->http, a->config);
        else
                kms_probe_reset(&t->kms);
}

/* ---- the default route ---- */

static bool has_vip_of(const struct config *c, uint8_t family) {
        for (const struct vip_config *v = c->vips.items; v < c->vips.items + c->vips.n; v++)
                for (size_t i = 0; i < v->n_addresses; i++)
                        if (v->addresses[i].ip.family == family)
                                return true;
        return false;
}

uint8_t endpoint_routes(const struct config *c, const struct vrrp_ip *node_ip) {
        const bool v4 = has_vip_of(c, AF_INET) && route_probe(AF_INET, node_ip);
        const bool v6 = has_vip_of(c, AF_INET6) && route_probe(AF_INET6, node_ip);

        return (v4 ? TAKEOVER_ROUTE_IPV4 : 0) | (v6 ? TAKEOVER_ROUTE_IPV6 : 0);
}

/* ---- the effect on this master's checks ---- */

static void amend_api_server(const struct agent_takeover *t, struct health_result *r) {
        if (t->own_balancer_state == PORT_NO_CONNECTION) {
                r->outcome = HEALTH_ERROR;
                r->fault = HEALTH_FAULT_BALANCER;
                r->detail = "the load balancer on this master accepts no connections. Check `ss -ltn`";
        } else if (t->kms.fails) {
                r->outcome = HEALTH_ERROR;
                r->impact = HEALTH_KMS;
                r->detail = "its KMS provider fails, so requests for Secrets may fail";
        }
}

static void amend_link(const struct agent *a, struct health_result *r) {
        const struct takeover *t = &a->takeover->state;
        const size_t self = takeover_index(t, a->exchange->self);
        const unsigned missing = self < t->list.n ? takeover_missing_routes(t, self) : 0;
        const bool lacks_v4 = missing & TAKEOVER_ROUTE_IPV4 && has_vip_of(a->config, AF_INET);
        const bool lacks_v6 = missing & TAKEOVER_ROUTE_IPV6 && has_vip_of(a->config, AF_INET6);

        if (!(lacks_v4 || lacks_v6) || a->node.self.witness)
                return;
        r->outcome = HEALTH_ERROR;
        r->fault = HEALTH_FAULT_DEFAULT_ROUTE;
        r->detail = lacks_v4 ? "no default route, unlike most members. Check `ip route`"
                             : "no IPv6 default route, unlike most members. Check `ip -6 route`";
}

void agent_takeover_amend(const struct agent *a, enum health_check c, struct health_result *r) {
        if (!a->takeover || !a->exchange)
                return;
        if (c == HEALTH_ETCD)
                roles_amend(&a->takeover->roles,
                            etcd_disk_fsync_ms(agent_roles_disk(a), agent_health_now().us), r,
                            a->takeover->disk_reason);
        if (r->outcome != HEALTH_OK)
                return;
        if (c == HEALTH_API_SERVER)
                amend_api_server(a->takeover, r);
        else if (c == HEALTH_LINK)
                amend_link(a, r);
}
