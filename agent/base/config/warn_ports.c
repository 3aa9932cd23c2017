/* Warnings about two programs of a master that would listen on the same port. check.c rejects the collisions
 * with which no cluster can start. */
#include "agent/base/common/decimal.h"
#include "agent/base/common/ports.h"
#include "agent/base/config/fields.h"
#include "agent/base/config/warner.h"
#include "agent/base/util/text.h"

enum { NTP_PORT = 123, NODE_PORT_FIRST = 30000, NODE_PORT_LAST = 32767 };

struct listener {
        const char *name;
        unsigned port; /* 0: none */
};

/* Reads "PORT", or the last port of "HOST:PORT" or of a list of URLs. */
static unsigned port_in(const char *text, unsigned fallback) {
        const char *colon = text ? strrchr(text, ':') : NULL;
        uint64_t port;

        return text && decimal_parse(colon ? colon + 1 : text, 0, UINT16_MAX, &port) ? (unsigned)port
                                                                                     : fallback;
}

static unsigned document_port(const char *text, const char *key, unsigned fallback) {
        CLEANUP(ydocs_done) struct ydocs docs = { 0 };
        const struct ynode *n;

        if (!text || ydocs_parse(text, strlen(text), "", &docs, NULL) < 0 || docs.n == 0)
                return fallback;
        n = ynode_get(docs.items[0], key);
        return port_in(n && n->kind == YNODE_SCALAR ? n->value : NULL, fallback);
}

static unsigned kubelet_port(const struct config *c, const char *flag, const char *key, unsigned fallback) {
        return port_in(config_argument(&c->kubelet_extra_args, flag),
                       document_port(c->kubelet_config_text, key, fallback));
}

static unsigned proxy_port(const struct config *c, const char *key, unsigned fallback) {
        return c->proxy_disabled ? 0 : document_port(c->kube_proxy_config_text, key, fallback);
}

static void warn_collision(const struct warner *w, const struct listener *l, const struct listener *others,
                           size_t n) {
        for (size_t i = 0; i < n && l->port; i++)
                if (others[i].port == l->port)
                        config_warn(w,
                                    "%s: port %u is also used by %s, so one of the two cannot listen. Choose "
                                    "another port",
                                    l->name, l->port, others[i].name);
}

/* The API server assigns NodePorts at random, and kube-proxy redirects them even if a program listens there.
 */
static void warn_node_ports(const struct warner *w, const struct config *c, const struct listener *v,
                            size_t n) {
        const char *range = config_argument(&c->api_server.extra_args, "service-node-port-range");
        unsigned long first = NODE_PORT_FIRST, last = NODE_PORT_LAST;
        char list[256] = "", *end;

        if (range) { /* "FIRST-LAST" or "FIRST+OFFSET" */
                first = strtoul(range, &end, 10);
                last = !*end ? first : strtoul(end + 1, NULL, 10) + (*end == '+' ? first : 0);
        }
        for (size_t i = 0; i < n; i++)
                if (v[i].port && v[i].port >= first && v[i].port <= last)
                        text_append(list, sizeof list, "%s%u", *list ? ", " : "", v[i].port);
        if (*list)
                config_warn(w,
                            "the NodePort range %lu-%lu contains ports of the control plane (%s), so a "
                            "Service can take their traffic. Change these ports or the API server's "
                            "service-node-port-range",
                            first, last, list);
}

static void warn_tcp(const struct warner *w, const struct config *c) {
        const struct vip_config *vip = config_vip(c);
        const struct listener all[] = {
                { "etcd", PORT_ETCD_CLIENTS },
                { "etcd", PORT_ETCD_MEMBERS },
                { "kube-controller-manager", PORT_CONTROLLER_MANAGER },
                { "kube-scheduler", PORT_SCHEDULER },
                { "triarch-bundle.socket", PORT_BUNDLE },
                { "triarch-logs.socket", PORT_LOGS },
                { "flannel", c->cni == CNI_FLANNEL ? PORT_FLANNEL_HEALTHZ : 0 },
                { "kube-network-policies",
                  c->cni == CNI_FLANNEL && c->network_policies ? PORT_POLICIES_METRICS : 0 },
                { "etcd's listen-metrics-urls",
                  port_in(config_argument(&c->etcd.extra_args, "listen-metrics-urls"), PORT_ETCD_METRICS) },
                { "the kubelet", kubelet_port(c, "port", "port", PORT_KUBELET) },
                { "the kubelet's healthzPort",
                  kubelet_port(c, "healthz-port", "healthzPort", PORT_KUBELET_HEALTHZ) },
                { "the kubelet's readOnlyPort", kubelet_port(c, "read-only-port", "readOnlyPort", 0) },
                { "kube-proxy's healthzBindAddress",
                  proxy_port(c, "healthzBindAddress", PORT_PROXY_HEALTHZ) },
                { "kube-proxy's metricsBindAddress",
                  proxy_port(c, "metricsBindAddress", PORT_PROXY_METRICS) },
                { "metrics", c->metrics_port },
                { "enrollPort", c->enroll_port },
                { "localAPIEndpoint.bindPort", c->bind_port },
                /* A balancer can use the API server's port on the VIP alone. */
                { "vip.balancerPort", vip && vip->balancer_port != c->bind_port ? vip->balancer_port : 0 },
        };

        for (size_t i = 0; i < ARRAY_SIZE(all); i++)
                warn_collision(w, &all[i], all, i);
        warn_node_ports(w, c, all, ARRAY_SIZE(all));
}

static unsigned flannel_port(const struct config *c, enum flannel_backend backend, unsigned port) {
        return c->cni == CNI_FLANNEL && c->flannel_backend == backend ? port : 0;
}

static void warn_udp(const struct warner *w, const struct config *c, unsigned port) {
        const struct listener vip = { "vip.port", port };
        const struct listener others[] = {
                { "chronyd", NTP_PORT },
                { "chronyd", PORT_CHRONY },
                { "flannel", flannel_port(c, FLANNEL_VXLAN, PORT_FLANNEL_VXLAN) },
                { "flannel", flannel_port(c, FLANNEL_WIREGUARD, PORT_FLANNEL_WIREGUARD) },
                { "flannel", flannel_port(c, FLANNEL_WIREGUARD, PORT_FLANNEL_WIREGUARD_6) },
        };

        warn_collision(w, &vip, others, ARRAY_SIZE(others));
        if (port != c->enroll_port) /* that number has been reported */
                warn_node_ports(w, c, &vip, 1);
}

void config_warn_ports(const struct warner *w, const struct config *c) {
        const struct vip_config *v = c->vips.items;

        warn_tcp(w, c);
        for (size_t i = 0; i < c->vips.n; i++)
                if (v[i].transport == VIP_TRANSPORT_SEALED && (i == 0 || v[i].port != v[0].port))
                        warn_udp(w, c, v[i].port);
}
