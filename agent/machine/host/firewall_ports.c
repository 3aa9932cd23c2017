/* The ports that a node needs. */
#include "agent/base/common/ports.h"
#include "agent/machine/host/firewall.h"

static void add_port(struct host_port *out, size_t *n, unsigned port, const char *protocol,
                     const char *what) {
        if (*n == HOST_MAX_PORTS)
                return;
        snprintf(out[*n].port, sizeof out[*n].port, "%u", port);
        snprintf(out[*n].protocol, sizeof out[*n].protocol, "%s", protocol);
        out[(*n)++].what = what;
}

static void add_vips(const struct config *c, struct host_port *out, size_t *n) {
        bool ip = false;

        for (size_t i = 0; i < c->vips.n; i++) {
                const struct vip_config *v = &c->vips.items[i];
                bool sealed = v->transport == VIP_TRANSPORT_SEALED, seen = false;

                ip |= !sealed;
                for (size_t k = 0; k < i; k++)
                        seen |= c->vips.items[k].transport == VIP_TRANSPORT_SEALED &&
                                c->vips.items[k].port == v->port;
                if (sealed && !seen)
                        add_port(out, n, v->port, "udp", "VIP, authenticated transport");
        }
        if (ip && *n < HOST_MAX_PORTS)
                out[(*n)++] = (struct host_port){ "", "vrrp", "VIP, VRRP (protocol 112)" };
}

size_t host_ports(const struct config *c, bool worker, struct host_port out[HOST_MAX_PORTS]) {
        size_t n = 0;

        add_port(out, &n, PORT_KUBELET, "tcp", "kubelet");
        if (c->cni == CNI_FLANNEL && c->flannel_backend == FLANNEL_VXLAN)
                add_port(out, &n, PORT_FLANNEL_VXLAN, "udp", "flannel, VXLAN");
        if (c->cni == CNI_FLANNEL && c->flannel_backend == FLANNEL_WIREGUARD) {
                add_port(out, &n, PORT_FLANNEL_WIREGUARD, "udp", "flannel, WireGuard");
                add_port(out, &n, PORT_FLANNEL_WIREGUARD_6, "udp", "flannel, WireGuard over IPv6");
        }
        if (worker)
                return n;
        if (!c->witness)
                add_port(out, &n, c->bind_port, "tcp", "API server");
        if (c->etcd_external.endpoints.n == 0) {
                add_port(out, &n, PORT_ETCD_CLIENTS, "tcp", "etcd, clients");
                add_port(out, &n, PORT_ETCD_MEMBERS, "tcp", "etcd, peers");
        }
        add_port(out, &n, c->enroll_port, "tcp", "enrollment");
        if (c->metrics_family)
                add_port(out, &n, c->metrics_port, "tcp", "metrics");
        add_port(out, &n, PORT_BUNDLE, "tcp", "bundles for other nodes");
        add_port(out, &n, PORT_LOGS, "tcp", "logs between the masters");
        if (c->time_servers.n > 0)
                add_port(out, &n, 123, "udp", "NTP between the masters");
        add_vips(c, out, &n);
        return n;
}

bool host_needs_port(const struct config *c, bool worker, const struct host_port *p) {
        struct host_port ports[HOST_MAX_PORTS];

        for (size_t i = host_ports(c, worker, ports); i-- > 0;)
                if (!strcmp(ports[i].port, p->port) && !strcmp(ports[i].protocol, p->protocol))
                        return true;
        return false;
}

size_t host_ports_added(const struct config *from, const struct config *to,
                        struct host_port out[HOST_MAX_PORTS]) {
        size_t all = host_ports(to, false, out), n = 0;

        for (size_t i = 0; i < all; i++)
                if (!host_needs_port(from, false, &out[i]))
                        out[n++] = out[i];
        return n;
}
