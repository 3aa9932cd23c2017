/* Warnings about settings that are valid but questionable. */
#include "agent/base/config/fields.h"
#include "agent/base/config/validate.h"
#include "agent/base/config/vip_network.h"
#include "agent/base/config/warner.h"
#include "vrrp/protocol/class.h"
#include <stdarg.h>

void config_warn(const struct warner *w, const char *fmt, ...) {
        char text[1024];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        w->warn(w->userdata, text);
}

bool config_size_warning(enum vip_election election, size_t n, size_t witnesses, char *out, size_t size) {
        bool majority = election == VIP_ELECTION_MAJORITY;

        if (!majority && n == 2)
                snprintf(out, size,
                         "with two members, both take the VIP during a network partition (split brain). If "
                         "etcd runs on them, it loses quorum when either fails");
        else if (majority && n == 1)
                snprintf(out, size, "with one member, the VIP is unavailable if that member fails");
        else if (majority && n == 2)
                snprintf(out, size,
                         "with two members, the VIP is unavailable if either fails, because one of two is "
                         "not a majority. Add a third member; it can be a witness");
        else if (majority && n > 0 && n % 2 == 0)
                snprintf(out, size,
                         "with %zu members, the VIP tolerates %zu failure%s, the same as with %zu. After %zu "
                         "failures, %zu of %zu are not a majority. Use an odd number of members",
                         n, n / 2 - 1, n == 4 ? "" : "s", n - 1, n / 2, n / 2, n);
        else if (n > 1 && n - witnesses == 1)
                snprintf(out, size,
                         "all members but one are witnesses, which never hold the VIP. The VIP is "
                         "unavailable if that member fails");
        else
                return false;
        return true;
}

static void warn_size(const struct warner *w, const struct vip_config *v) {
        size_t witnesses = 0;
        char text[256];

        for (size_t i = 0; i < v->n_members; i++)
                witnesses += v->members[i].witness;
        if (config_size_warning(v->election, v->n_members, witnesses, text, sizeof text))
                config_warn(w, "%s", text);
}

static void warn_members(const struct warner *w, const struct vip_config *v) {
        const struct vip_address *a = &v->addresses[0];

        for (size_t i = 0; i < v->n_members; i++) {
                const struct member *m = &v->members[i];

                if (m->address.family == a->ip.family && !m->witness && !config_prefix_unknown(a) &&
                    !vrrp_ip_same_network(&m->address, &a->ip, a->prefix))
                        config_warn(w, "member \"%.60s\" (%s) is not in the VIP's network", m->name,
                                    vrrp_ip_text(&m->address).v);
        }
}

/* Warns about an IPv6 group without a link-local address (RFC 9568 section 5.2.9). */
static void warn_ipv6(const struct warner *w, const struct vip_config *v) {
        const struct vrrp_ip *ipv6 = NULL;

        for (size_t i = 0; i < v->n_addresses; i++) {
                if (vrrp_ip_link_local(&v->addresses[i].ip))
                        return;
                if (v->addresses[i].ip.family == AF_INET6)
                        ipv6 = &v->addresses[i].ip;
        }
        if (v->transport == VIP_TRANSPORT_IP && ipv6)
                config_warn(w,
                            "the group of %s has no link-local address. RFC 9568 requires one in each IPv6 "
                            "group, and routers from other vendors may enforce this. Add one to vip.address, "
                            "such as fe80::%u/64",
                            vrrp_ip_text(ipv6).v, v->vrid);
}

/* Warns about a priority so low that the peers would consider this node unhealthy and take over its VIP. */
static void warn_priority(const struct warner *w, const struct vip_config *v) {
        if (v->transport == VIP_TRANSPORT_IP && v->priority > 0 && v->priority <= VRRP_DEGRADED_MAX)
                config_warn(w,
                            "vip.priority: %u is in the range that an unhealthy node advertises. Use a value "
                            "above %d",
                            v->priority, VRRP_DEGRADED_MAX);
}

static void warn_preempt_delay(const struct warner *w, const struct vip_config *v) {
        if (v->preempt == VIP_PREEMPT_NEVER && v->preempt_delay_us > 0)
                config_warn(w, "vip.preemptDelay has no effect, because vip.preempt is never");
}

/* This is not an error, because one link can carry several networks. */
static void warn_pool(const struct warner *w, const struct pool *pool, const struct vip_config *v) {
        for (size_t i = 0; i < pool->n;) {
                const struct vip_address *a = config_outside_vip_network(v, &pool->v[i]);
                char range[POOL_RANGE_SIZE];

                if (!a) {
                        i++;
                        continue;
                }
                i = pool_range(pool, i, range);
                config_warn(w,
                            "serviceAddresses: %s is outside the VIP's network %s/%u. The masters announce "
                            "the pool only on the VIP's interface. Choose addresses in that network, unless "
                            "the same link carries both networks",
                            range, vrrp_ip_text(&a->ip).v, a->prefix);
        }
}

static bool is_listed(const struct str_list *names, const struct vrrp_ip *ip) {
        struct vrrp_ip a;

        for (size_t i = 0; i < names->n; i++)
                if (vrrp_ip_parse(names->items[i], &a) == 0 && vrrp_ip_equal(&a, ip))
                        return true;
        return false;
}

/* Warns about VIPs that are missing from the API server's certificate. The server listens on all VIPs of
 * the group, but by default its certificate covers only the endpoint. */
static void warn_sans(const struct warner *w, const struct config *c, const struct vip_config *v) {
        for (size_t i = 1; c->cluster && i < v->n_addresses; i++) {
                struct vrrp_ip_text address = vrrp_ip_text(&v->addresses[i].ip);

                if (!is_listed(&c->cert_sans, &v->addresses[i].ip))
                        config_warn(w,
                                    "the VIP %s is not listed in apiServer.certSANs, so the API server's "
                                    "certificate will not be valid for it",
                                    address.v);
        }
}

void config_warnings(const struct config *c, void (*warn)(void *userdata, const char *text), void *userdata) {
        const struct warner w = { warn, userdata };
        const struct vip_config *v = config_vip(c);
        struct vrrp_ip self;

        if (c->cluster && !c->endpoint_host)
                config_warn(&w, "neither vip.address nor controlPlaneEndpoint is set, so " CONFIG_NEEDS_VIP);
        if (c->cluster)
                config_warn_cluster(&w, c);
        if (!v)
                return;
        warn_size(&w, v);
        warn_members(&w, v);
        warn_sans(&w, c, v);
        warn_pool(&w, &c->pool, v);
        for (size_t i = 0; i < c->vips.n; i++) {
                warn_ipv6(&w, &c->vips.items[i]);
                warn_priority(&w, &c->vips.items[i]);
                warn_preempt_delay(&w, &c->vips.items[i]);
        }
        if (c->advertise_address && vrrp_ip_parse(c->advertise_address, &self) == 0 &&
            self.family == v->addresses[0].ip.family && !config_prefix_unknown(&v->addresses[0]) &&
            !vrrp_ip_same_network(&self, &v->addresses[0].ip, v->addresses[0].prefix))
                config_warn(&w, "the advertise address %s is not in the VIP's network", c->advertise_address);
}
