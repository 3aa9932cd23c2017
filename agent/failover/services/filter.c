#include "agent/failover/services/filter.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/fields.h"
#include "agent/machine/host/parts.h"

enum { PORT_SSH = 22, LINK_PREFIX_V6 = 64 };

/* Writes the ports that a master's firewall opens, and those that it does not. */
static void write_own_ports(FILE *f, const struct config *c) {
        const unsigned closed[] = { PORT_ETCD_METRICS,
                                    PORT_KUBELET_HEALTHZ,
                                    PORT_PROXY_METRICS,
                                    PORT_PROXY_HEALTHZ,
                                    PORT_SCHEDULER,
                                    c->metrics_port,
                                    PORT_CONTROLLER_MANAGER,
                                    PORT_SSH,
                                    config_vip(c)->balancer_port };
        struct host_port open[HOST_MAX_PORTS];

        fputs("chain own_ports {\n", f);
        for (size_t i = host_ports(c, false, open); i-- > 0;)
                if (*open[i].port)
                        fprintf(f, "%s dport %s drop\n", open[i].protocol, open[i].port);
        for (size_t i = 0; i < ARRAY_SIZE(closed); i++)
                if (closed[i])
                        fprintf(f, "tcp dport %u drop\n", closed[i]);
        fputs("}\n", f);
}

static const char *protocol(uint8_t family) {
        return family == AF_INET ? "ip" : "ip6";
}

/* Writes "ip daddr { ... }". */
static void write_pool(FILE *f, const struct pool *p, uint8_t family) {
        const char *separator = "{";

        fprintf(f, "%s daddr ", protocol(family));
        for (size_t i = 0; i < p->n; i++)
                if (p->v[i].family == family) {
                        fprintf(f, "%s %s", separator, vrrp_ip_text(&p->v[i]).v);
                        separator = ",";
                }
        fputs(" }", f);
}

static void set_bits(struct vrrp_ip *ip, unsigned from, unsigned to) {
        for (unsigned i = from; i < to; i++)
                ip->b[i / 8] |= (uint8_t)(0x80 >> i % 8);
}

/* Matches everything except pods. With flannel, the first two addresses of each node's pod CIDR are the
 * node's own. */
static void write_outside_pods(FILE *f, const struct config *c, const struct network *pods) {
        const char *ip = protocol(pods->address.family);
        struct vrrp_ip mask = { .family = pods->address.family };

        fprintf(f, "%s daddr != %s/%u jump own_ports\n", ip, vrrp_ip_text(&pods->address).v, pods->prefix);
        if (c->cni != CNI_FLANNEL)
                return;
        set_bits(&mask, 0, pods->prefix);
        set_bits(&mask, config_node_mask(c, mask.family), vrrp_ip_bits(&mask) - 1U);
        fprintf(f, "%s daddr & %s == %s jump own_ports\n", ip, vrrp_ip_text(&mask).v,
                vrrp_ip_text(&pods->address).v);
}

/* Matches the masters' network, if the pod network is unknown. */
static void write_lan(FILE *f, const struct config *c, uint8_t family) {
        const struct vip_config *v = config_vip(c);

        for (size_t i = 0; i < v->n_addresses; i++)
                if (v->addresses[i].ip.family == family)
                        fprintf(f, "%s daddr %s/%u jump own_ports\n", protocol(family),
                                vrrp_ip_text(&v->addresses[i].ip).v, v->addresses[i].prefix);
        if (family == AF_INET6)
                fprintf(f, "ip6 daddr %s/%d jump own_ports\n", vrrp_ip_text(&c->pool.v[c->pool.n - 1]).v,
                        LINK_PREFIX_V6);
}

static void write_to_nodes(FILE *f, const struct config *c, uint8_t family) {
        struct network pods[NETWORKS_MAX];

        for (size_t i = c->pod_subnet ? networks_parse(c->pod_subnet, pods) : 0; i-- > 0;)
                if (pods[i].address.family == family) {
                        write_outside_pods(f, c, &pods[i]);
                        return;
                }
        write_lan(f, c, family);
}

static void write_family(FILE *f, const struct config *c, uint8_t family) {
        if (!pool_has_family(&c->pool, family))
                return;
        fputs("chain forwarded {\n", f);
        write_to_nodes(f, c, family);
        fputs("}\nchain input {\n", f);
        write_pool(f, &c->pool, family);
        fputs(" drop\nct original ", f);
        write_pool(f, &c->pool, family);
        fputs(" jump own_ports\n}\nchain forward {\nct original ", f);
        write_pool(f, &c->pool, family);
        fputs(" jump forwarded\n}\n", f);
}

char *filter_text(const struct config *c) {
        char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        if (!f)
                return NULL;
        fputs("table inet " FILTER_TABLE " {\nflags owner\n", f);
        write_own_ports(f, c);
        fputs("chain input {\ntype filter hook input priority -10\nct direction reply accept\n"
              "icmp type echo-request accept\n"
              "icmpv6 type { echo-request, nd-neighbor-solicit, nd-neighbor-advert } accept\n}\n"
              "chain forward {\ntype filter hook forward priority -10\nct direction reply accept\n}\n",
              f);
        write_family(f, c, AF_INET);
        write_family(f, c, AF_INET6);
        fputs("}\n", f);
        if (fclose(f) != 0)
                free(TAKE_PTR(text));
        return text;
}
