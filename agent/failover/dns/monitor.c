#include "agent/failover/dns/monitor.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include <errno.h>
#include <poll.h>

enum { PORT_DNS = 53, PROBES = 4 }; /* for each target: the pod, then three ports of the node */

static struct dns_target *find(struct dns_target *v, size_t n, const char *node) {
        for (size_t i = 0; i < n; i++)
                if (!strcmp(v[i].node, node))
                        return &v[i];
        return NULL;
}

void dns_monitor_update(struct dns_monitor *m, const struct dns_pods *pods) {
        struct dns_monitor old = *m;

        m->n = 0;
        for (const struct dns_pod *p = pods->v; p < pods->v + pods->n && m->n < DNS_MONITOR_NODES; p++) {
                const struct dns_target *known = find(old.v, old.n, p->node);
                struct dns_target *t = &m->v[m->n];

                if (!p->ready || vrrp_ip_none(&p->ip) || vrrp_ip_none(&p->node_ip) ||
                    find(m->v, m->n, p->node))
                        continue;
                *t = known ? *known : (struct dns_target){ 0 };
                snprintf(t->node, sizeof t->node, "%s", p->node);
                t->pod_ip = p->ip;
                t->node_ip = p->node_ip;
                m->n++;
        }
}

void dns_target_record(struct dns_target *t, enum dns_answer answer) {
        t->silent = answer == DNS_SILENT ? t->silent + 1 : 0;
        t->armed |= answer != DNS_SILENT;
        if (answer == DNS_NODE_ANSWERS || (!t->armed && t->silent >= DNS_SILENT_ROUNDS))
                t->skip = DNS_SKIP_ROUNDS;
}

struct dns_target *dns_monitor_down(struct dns_monitor *m) {
        struct dns_target *down = NULL;
        bool survivor = false;

        for (struct dns_target *t = m->v; t < m->v + m->n; t++) {
                survivor |= t->armed && t->silent == 0;
                if (t->armed && t->silent >= DNS_SILENT_ROUNDS)
                        down = t;
        }
        return survivor ? down : NULL;
}

bool dns_monitor_is_calm(const struct dns_monitor *m) {
        for (const struct dns_target *t = m->v; t < m->v + m->n; t++)
                if (!t->armed || t->silent || t->skip)
                        return false;
        return true;
}

/* ---- probes ---- */

/* This master cannot detect its own failure. Its pod matters as a survivor, once another target is silent. */
static const struct dns_target *resting_target(struct dns_monitor *m) {
        return m->own_node && ++m->round % DNS_OWN_ROUNDS && dns_monitor_is_calm(m)
                       ? find(m->v, m->n, m->own_node)
                       : NULL;
}

struct round {
        struct pollfd fds[DNS_MONITOR_NODES * PROBES];
        bool answered[DNS_MONITOR_NODES * PROBES];
};

static void finish(struct round *r, size_t i, int error) {
        r->answered[i] = error == 0 || error == ECONNREFUSED;
        close(r->fds[i].fd);
        r->fds[i].fd = -1;
}

static void start(struct round *r, size_t i, const struct vrrp_ip *ip, uint16_t port) {
        const struct linger reset = { .l_onoff = 1 }; /* leaves no TIME_WAIT entry in conntrack */
        struct sockaddr_storage to;
        socklen_t size = vrrp_ip_sockaddr(ip, port, 0, &to);
        int fd = socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        r->fds[i] = (struct pollfd){ .fd = fd, .events = POLLOUT };
        if (fd < 0) {
                r->answered[i] = true; /* a local failure is no evidence against the machine */
                return;
        }
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        if (connect(fd, (struct sockaddr *)&to, size) < 0 && errno != EINPROGRESS)
                finish(r, i, errno);
}

static void collect(struct round *r, size_t n) {
        int64_t end_us = monotonic_us() + DNS_ROUND_MS * INT64_C(1000), left_ms = DNS_ROUND_MS;

        while (poll(r->fds, n, (int)left_ms) > 0) {
                for (size_t i = 0; i < n; i++) {
                        socklen_t size = sizeof(int);
                        int error = 0;

                        if (r->fds[i].fd < 0 || !r->fds[i].revents)
                                continue;
                        getsockopt(r->fds[i].fd, SOL_SOCKET, SO_ERROR, &error, &size);
                        finish(r, i, error);
                }
                left_ms = (end_us - monotonic_us()) / 1000;
                left_ms = left_ms > 0 ? left_ms : 0;
        }
        for (size_t i = 0; i < n; i++)
                if (r->fds[i].fd >= 0)
                        finish(r, i, ETIMEDOUT);
}

static enum dns_answer answer_of(const bool answered[PROBES]) {
        for (size_t i = 0; i < PROBES; i++)
                if (answered[i])
                        return i == 0 ? DNS_POD_ANSWERS : DNS_NODE_ANSWERS;
        return DNS_SILENT;
}

void dns_monitor_round(struct dns_monitor *m) {
        const uint16_t node_ports[PROBES - 1] = { PORT_KUBELET, PORT_ETCD_CLIENTS, m->api_port };
        const struct dns_target *resting = resting_target(m);
        struct round r = { 0 };

        for (size_t i = 0; i < ARRAY_SIZE(r.fds); i++)
                r.fds[i].fd = -1;
        for (size_t i = 0; i < m->n; i++) {
                const struct dns_target *t = &m->v[i];

                if (t->skip || t == resting)
                        continue;
                start(&r, i * PROBES, &t->pod_ip, PORT_DNS);
                for (size_t j = 1; j < PROBES && t->silent; j++)
                        start(&r, i * PROBES + j, &t->node_ip, node_ports[j - 1]);
        }
        collect(&r, m->n * PROBES);
        for (size_t i = 0; i < m->n; i++)
                if (m->v[i].skip)
                        m->v[i].skip--;
                else if (&m->v[i] != resting)
                        dns_target_record(&m->v[i], answer_of(&r.answered[i * PROBES]));
}
