/* The choice of each pod's probes. */
#include "agent/base/common/ports.h"
#include "agent/base/config/effective.h"
#include "agent/diagnostics/check/survey.h"
#include <assert.h>

static void add(struct check_pod *p, enum check_kind kind, size_t peer, const char *target, uint16_t port) {
        struct check_probe *probe = &p->probes[p->n_probes];

        assert(p->n_probes < CHECK_POD_PROBES);
        *probe = (struct check_probe){ .kind = kind, .port = port };
        snprintf(probe->target, sizeof probe->target, "%s", target);
        p->peers[p->n_probes++] = (uint8_t)peer;
}

/* The destination's node enforces a policy, so a client tests its own node. */
static void add_policy(struct check_node *n, size_t self) {
        const struct check_pod *isolated = &n->pods[CHECK_ISOLATED];

        for (size_t i = 0; isolated->state == CHECK_POD_RUNNING && i < isolated->ips.n; i++) {
                add(&n->pods[CHECK_CLIENT], CHECK_ALLOWED, self, isolated->ips.v[i], CHECK_CLOSED_PORT);
                add(&n->pods[CHECK_CLIENT], CHECK_DENIED, self, isolated->ips.v[i], CHECK_PORT);
        }
}

static void plan_client(struct check_survey *s, size_t self) {
        struct check_pod *p = &s->nodes[self].pods[CHECK_CLIENT];
        char name[sizeof p->probes->target];

        for (size_t peer = 0; peer < s->n_nodes; peer++) {
                const struct check_addresses ips = s->nodes[peer].pods[CHECK_SERVER].ips;

                for (size_t i = 0; i < ips.n; i++)
                        add(p, CHECK_PATH, peer, ips.v[i], CHECK_PORT);
        }
        for (size_t i = 0; i < s->service.n; i++)
                add(p, CHECK_SERVICE, self, s->service.v[i], CHECK_PORT);
        snprintf(name, sizeof name, "%s.kube-system.svc.%s.", s->name, s->config->dns_domain);
        if (!s->no_dns)
                add(p, CHECK_DNS, self, name, 0);
        add(p, CHECK_API, self, "kubernetes", 0);
        add_policy(&s->nodes[self], self);
}

static void add_master_ports(const struct check_survey *s, struct check_pod *p, size_t peer) {
        const struct vip_config *vip = config_vip(s->config);
        const struct check_node *n = &s->nodes[peer];

        if (!n->witness) {
                add(p, CHECK_TCP, peer, n->master_ip, n->api_port);
                add(p, CHECK_TCP, peer, n->master_ip, s->config->enroll_port);
        }
        if (s->config->etcd_external.endpoints.n == 0) {
                add(p, CHECK_TCP, peer, n->master_ip, PORT_ETCD_CLIENTS);
                add(p, CHECK_TCP, peer, n->master_ip, PORT_ETCD_MEMBERS);
        }
        add(p, CHECK_TCP, peer, n->master_ip, PORT_LOGS);
        if (vip && vip->transport == VIP_TRANSPORT_SEALED)
                add(p, CHECK_SESSION, peer, n->name, s->config->metrics_port);
}

static void add_fsync(const struct check_survey *s, struct check_pod *p, size_t self) {
        const char *url = s->config->health.etcd.endpoint, *port = strrchr(url, ':');
        char address[CONFIG_HOST_PORT_SIZE], own[CONFIG_URL_SIZE];

        /* A URL with this master's node IP must not stand for the other masters. */
        if (port && config_urls_have_host(url, s->config->advertise_address)) {
                config_host_port(s->nodes[self].master_ip, (unsigned)strtoul(port + 1, NULL, 10), address);
                snprintf(own, sizeof own, "http://%s", address);
                url = own;
        }
        add(p, CHECK_FSYNC, self, url, 0);
}

static void plan_host(struct check_survey *s, size_t self) {
        struct check_node *n = &s->nodes[self];
        struct check_pod *p = &n->pods[CHECK_HOST];

        for (size_t i = 0; i < s->n_nodes; i++) {
                const struct check_node *peer = &s->nodes[i];

                if (peer->ready && !n->witness)
                        add(p, CHECK_TCP, i, peer->kubelet_ip, peer->kubelet_port);
                if (peer->ready && peer->master && i != self)
                        add_master_ports(s, p, i);
        }
        /* The API server calls webhooks on this path, and faulty checksum offload often breaks no other. */
        if (!n->witness && n->pods[CHECK_SERVER].state == CHECK_POD_RUNNING && s->service.n > 0)
                add(p, CHECK_SERVICE, self, s->service.v[0], CHECK_PORT);
        if (s->config->etcd_external.endpoints.n == 0)
                add_fsync(s, p, self);
}

void check_plan(struct check_survey *s) {
        for (size_t i = 0; i < s->n_nodes; i++) {
                enum check_pod_state server = s->nodes[i].pods[CHECK_SERVER].state;

                if (server == CHECK_POD_RUNNING)
                        plan_client(s, i);
                /* A host pod also starts where the pod network is broken. */
                if (s->nodes[i].master && (server == CHECK_POD_RUNNING || server == CHECK_POD_PENDING))
                        plan_host(s, i);
        }
}
