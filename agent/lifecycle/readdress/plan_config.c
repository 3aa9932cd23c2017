/* A master's checks of the configuration with the new addresses. */
#include "agent/base/config/fields.h"
#include "agent/base/config/node_ip.h"
#include "agent/base/util/file.h"
#include "agent/failover/services/availability.h"
#include "agent/lifecycle/readdress/priv.h"
#include "vrrp/link/neighbour.h"

#define ALLOW_OVERLAP                                                                                        \
        "set `allowNetworkOverlap: true` with `triarch config apply` while the machines have their old "     \
        "addresses"

enum { PROBE_MS = 500 };

/* The configuration has only the first and the last address of a range. */
static bool pool_is_mapped(const struct mapping *m, const struct pool *old, const struct pool *new) {
        for (size_t i = 0; i < old->n; i++) {
                const struct vrrp_ip ip = mapping_ip(m, &old->v[i]);

                if (pool_find(new, &ip) < 0)
                        return false;
        }
        return old->n == new->n;
}

struct pool_check {
        struct error *e;
        bool failed;
};

static void on_pool_finding(void *userdata, bool error, const char *text) {
        struct pool_check *check = userdata;

        check->failed |= error;
        if (error)
                error_set(check->e, EXIT_PREFLIGHT, "%s", text);
        else
                readdress_log("warning: %s", text);
}

static int check_unused(const struct config *old, const struct config *new, struct error *e) {
        const struct vip_config *vip = config_vip(new);
        struct pool_check check = { .e = e };
        uint8_t mac[6];

        for (size_t i = 0; vip && i < vip->n_addresses; i++) {
                const struct vrrp_ip *ip = &vip->addresses[i].ip;

                if (!config_is_vip(config_vip(old), ip) && pool_find(&old->pool, ip) < 0 &&
                    vrrp_neighbour_probe(vip->interface, ip, PROBE_MS, mac) > 0)
                        return error_set(e, EXIT_PREFLIGHT,
                                         "the new VIP %s is already in use on %s. Choose an unused address",
                                         vrrp_ip_text(ip).v, vip->interface);
        }
        if (vip)
                pool_check_network(vip, &old->pool, &new->pool,
                                   &(struct pool_findings){ on_pool_finding, &check });
        return check.failed ? -EADDRINUSE : 0;
}

static bool networks_hold(const char *text, const struct vrrp_ip *ip) {
        struct network v[NETWORKS_MAX];

        for (size_t i = text ? networks_parse(text, v) : 0; i-- > 0;)
                if (network_holds(&v[i], ip))
                        return true;
        return false;
}

/* Tells whether the configuration is invalid if this address moves into one of the cluster's networks. */
static bool must_stay_outside(const struct readdress *x, const struct vrrp_ip *old) {
        const struct config *c = x->config;

        if (pool_find(&c->pool, old) >= 0)
                return true;
        for (size_t i = 0; i < x->journal.n_masters; i++)
                if (vrrp_ip_equal(old, &x->journal.masters[i]))
                        return !c->allow_network_overlap;
        return node_ip_is_reserved(c, old) && !c->allow_network_overlap;
}

/* The parser would advise another network, which only a new cluster can choose. */
static int check_outside(const struct readdress *x, const char *field, const char *networks,
                         struct error *e) {
        const struct mapping *m = &x->journal.mapping;
        const struct mapping_pair *inside = NULL;

        for (const struct mapping_pair *p = m->v; p < m->v + m->n; p++) {
                if (!networks_hold(networks, &p->to))
                        continue;
                if (must_stay_outside(x, &p->from))
                        return error_at(e, x->file, p->line, 1,
                                        "the new address %s is in the cluster's %s %s, which cannot change. "
                                        "Use addresses outside that network, or %s",
                                        vrrp_ip_text(&p->to).v, field, networks,
                                        pool_find(&x->config->pool, &p->from) < 0
                                                ? ALLOW_OVERLAP
                                                : "remove serviceAddresses before the move");
                inside = p;
        }
        if (inside)
                readdress_log("warning: the new address %s is in the cluster's %s %s. A machine can become "
                              "unreachable if Kubernetes assigns its address",
                              vrrp_ip_text(&inside->to).v, field, networks);
        return 0;
}

static int parse_mapped(const struct readdress *x, const char *old, const struct config_flags *flags,
                        struct config **ret, struct error *e) {
        CLEANUP(secret_freep) char *text = mapping_apply(&x->journal.mapping, old);

        return text ? config_parse(text, strlen(text), TRIARCH_CONFIG_FILE, flags, ret, e) : error_memory(e);
}

/* The generation in etcd lacks a setting that the operator has added only to the file. */
static void warn_of_generation(const struct readdress *x, const char *generation, const struct config *new) {
        const struct config_flags flags = { .node_name = new->node_name,
                                            .advertise_address = new->advertise_address };
        CLEANUP(config_freep) struct config *c = NULL;
        struct error why;

        if (generation && parse_mapped(x, generation, &flags, &c, &why) < 0)
                readdress_log("warning: rollouts will fail after the move, because the configuration in etcd "
                              "is not valid with this mapping (%s). Instead of editing " TRIARCH_CONFIG_FILE
                              ", use `triarch config apply` at the old addresses",
                              why.message);
}

/* Does at the old site what config_resolve() will do on each master at the new one. */
static int check_vip_network(const struct readdress *x, const struct config *c, struct error *e) {
        const struct vip_config *before = config_vip(x->config), *after = config_vip(c);
        const struct readdress_journal *j = &x->journal;

        for (size_t i = 0; before && after && i < j->n_masters; i++) {
                const struct vip_address *old = before->addresses, *new = after->addresses;
                const struct vrrp_ip ip = mapping_ip(&j->mapping, &j->masters[i]);

                if (vrrp_ip_same_network(&j->masters[i], &old->ip, old->prefix) &&
                    !vrrp_ip_same_network(&ip, &new->ip, new->prefix))
                        return error_at(e, x->file, 0, 0,
                                        "the master at %s would be outside the VIP's network %s/%u. Correct "
                                        "its address, or the VIP's prefix length",
                                        vrrp_ip_text(&ip).v, vrrp_ip_text(&new->ip).v, new->prefix);
        }
        return 0;
}

int readdress_check_config(const struct readdress *x, const struct readdress_inventory *inv, const char *old,
                           struct error *e) {
        CLEANUP(config_freep) struct config *c = NULL;
        struct error why;
        int r;

        if ((r = check_outside(x, "serviceSubnet", x->config->service_subnet, e)) < 0 ||
            (r = check_outside(x, "podSubnet", x->config->pod_subnet, e)) < 0)
                return r;
        r = parse_mapped(x, old, NULL, &c, &why);
        if (r == 0 && !x->old_site)
                r = config_resolve(c, &why);
        if (r < 0 || !c)
                return error_at(e, x->file, 0, 0, "with this mapping, the configuration is not valid: %.800s",
                                why.message);
        if (!pool_is_mapped(&x->journal.mapping, &x->config->pool, &c->pool))
                return error_at(e, x->file, 0, 0,
                                "the mapping splits a range of serviceAddresses. Map each range to a range "
                                "of the same size");
        warn_of_generation(x, inv->generation, c);
        if (x->old_site)
                return check_vip_network(x, c, e);
        node_subnet_warnings(c, readdress_warn, NULL);
        return check_unused(x->config, c, e);
}
