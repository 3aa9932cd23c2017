#include "agent/failover/nodes/probe.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/wait.h"
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>

enum {
        TIMEOUT_MS = LOSS_ROUND_MS - 20,
        NODES_PER_ROUND = 125,
        RESTING_ROUNDS = 10, /* between two probes of a node that has long been silent */
};

/* Every firewall must allow the first port. The second is closed, so a full accept queue cannot silence it.
 */
static const uint16_t ports[] = { PORT_KUBELET, PORT_KUBELET_HEALTHZ, PORT_ETCD_CLIENTS };

enum outcome { SILENT, NOT_SENT, ANSWERED }; /* the highest one of a machine's ports counts */
struct probe {
        struct cached_node *node;
        enum outcome outcome;
};
struct batch {
        struct pollfd *fds;
        struct probe *v;
        size_t n, pending;
};

/* A local policy or a lack of resources is no evidence against the machine. */
static enum outcome outcome_of(int error) {
        if (error == 0 || error == ECONNREFUSED || error == ECONNRESET)
                return ANSWERED;
        return error == EADDRNOTAVAIL || error == ENOBUFS || error == ENOMEM || error == EAGAIN ||
                               error == EPERM || error == EACCES
                       ? NOT_SENT
                       : SILENT;
}

static void finish(struct batch *b, size_t i, int error) {
        b->v[i].outcome = outcome_of(error);
        close(TAKE_FD(b->fds[i].fd));
        b->pending--;
}

static void start(struct batch *b, struct cached_node *node, uint16_t port) {
        const struct linger reset = { .l_onoff = 1 }; /* leaves no TIME_WAIT entry in conntrack */
        struct sockaddr_storage to;
        socklen_t size = vrrp_ip_sockaddr(&node->ip, port, 0, &to);
        int fd = socket(node->ip.family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        size_t i = b->n++;

        b->fds[i] = (struct pollfd){ .fd = fd, .events = POLLOUT };
        b->v[i] = (struct probe){ node, NOT_SENT };
        if (fd < 0)
                return;
        b->pending++;
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        /* Delays the last ACK of the handshake by 200 ms, so that the reset comes first. */
        setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 0 }, sizeof(int));
        if (connect(fd, (struct sockaddr *)&to, size) < 0 && errno != EINPROGRESS)
                finish(b, i, errno);
}

static void collect(struct batch *b) {
        int64_t end_us = monotonic_us() + TIMEOUT_MS * INT64_C(1000), left_ms = TIMEOUT_MS;
        int r = 0;

        while (b->pending && (r = poll(b->fds, b->n, left_ms > 0 ? (int)left_ms : 0)) > 0) {
                for (size_t i = 0; i < b->n; i++) {
                        socklen_t size = sizeof(int);
                        int error = 0;

                        if (b->fds[i].fd < 0 || !b->fds[i].revents)
                                continue;
                        getsockopt(b->fds[i].fd, SOL_SOCKET, SO_ERROR, &error, &size);
                        finish(b, i, error);
                }
                left_ms = (end_us - monotonic_us()) / 1000;
        }
        for (size_t i = 0; i < b->n; i++)
                if (b->fds[i].fd >= 0)
                        finish(b, i, r < 0 ? EAGAIN : ETIMEDOUT);
}

static void record(const struct batch *b, int64_t now_ms) {
        enum outcome best = SILENT;

        for (size_t i = 0; i < b->n; i++) {
                best = b->v[i].outcome > best ? b->v[i].outcome : best;
                if (i + 1 < b->n && b->v[i + 1].node == b->v[i].node)
                        continue;
                if (best != NOT_SENT)
                        evidence_probe(&b->v[i].node->evidence, best == ANSWERED, now_ms);
                best = SILENT;
        }
}

/* Returns the number of rounds between two probes of a healthy worker. A new suspect makes all nodes due,
 * because its verdict depends on how many others are silent. */
static size_t worker_period(const struct cache *c, int64_t now_ms) {
        for (size_t i = 0; i < c->nodes.n; i++) {
                const struct evidence *e = &((const struct cached_node *)c->nodes.v[i])->evidence;

                if (e->silent == LOSS_SUSPECT_ROUNDS && evidence_is_silent(e, 1, now_ms))
                        return 1;
        }
        return c->nodes.n > NODES_PER_ROUND ? (c->nodes.n - 1) / NODES_PER_ROUND + 1 : 1;
}

static size_t period_of(const struct cached_node *n, size_t workers, int64_t now_ms) {
        const struct evidence *e = &n->evidence;

        if (!e->silent)
                return n->member || n->runs_dns ? 1 : workers;
        if (e->silent < LOSS_VOTE_ROUNDS ||
            (evidence_is_silent(e, 1, now_ms) && (!e->crowded || workers == 1)))
                return 1;
        return workers + RESTING_ROUNDS - 1;
}

void node_probe_round(struct cache *c, const char *own_node, unsigned round) {
        const size_t most = c->nodes.n * ARRAY_SIZE(ports) + 1;
        CLEANUP(freep) struct pollfd *fds = calloc(most, sizeof *fds);
        CLEANUP(freep) struct probe *probes = calloc(most, sizeof *probes);
        const int64_t now_ms = monotonic_us() / 1000;
        const size_t workers = worker_period(c, now_ms);
        struct batch b = { .fds = fds, .v = probes };

        if (!fds || !probes)
                return;
        for (size_t i = 0; i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];

                if (!strcmp(n->name, own_node))
                        evidence_probe(&n->evidence, true, now_ms);
                else if (!vrrp_ip_none(&n->ip) && (round + i) % period_of(n, workers, now_ms) == 0)
                        for (size_t j = 0; j < (n->evidence.silent ? ARRAY_SIZE(ports) : 1); j++)
                                start(&b, n, ports[j]);
        }
        collect(&b);
        record(&b, now_ms);
}

bool node_answers(const struct vrrp_ip *ip) {
        struct cached_node node = { .ip = *ip };

        for (unsigned i = 0; i < LOSS_VOTE_ROUNDS && node.evidence.silent == i; i++) {
                const int64_t end_us = monotonic_us() + TIMEOUT_MS * INT64_C(500);
                struct pollfd fds[ARRAY_SIZE(ports)];
                struct probe probes[ARRAY_SIZE(ports)];
                struct batch b = { .fds = fds, .v = probes };

                for (size_t j = 0; j < ARRAY_SIZE(ports); j++)
                        start(&b, &node, ports[j]);
                collect(&b);
                record(&b, 0);
                if (node.evidence.silent > i && monotonic_us() < end_us) /* an ICMP error comes at once */
                        wait_pause(TIMEOUT_MS);
        }
        return node.evidence.silent < LOSS_VOTE_ROUNDS;
}
