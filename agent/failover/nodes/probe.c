#include "agent/failover/nodes/probe.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/wait.h"
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>

enum {
        TIMEOUT_MS = LOSS_ROUND_MS - 20,
        LATE_PROBES_MAX = 2048, /* limits the sockets while many nodes are silent */
        NODES_PER_ROUND = 125,
        RESTING_ROUNDS = 10, /* between two probes of a node that has long been silent */
};

/* Every firewall must allow the first port. The second is closed, so a full accept queue cannot silence it.
 */
static const uint16_t ports[] = { PORT_KUBELET, PORT_KUBELET_HEALTHZ, PORT_ETCD_CLIENTS };

enum outcome { SILENT, NOT_SENT, ANSWERED };
struct probe {
        struct cached_node *node; /* valid during a round */
        char *name;               /* of the node, once the probe has outlived its round */
        struct vrrp_ip ip;
        uint16_t port;
        int fd;          /* -1 when it is finished */
        int64_t sent_ms; /* the beginning of its round */
        enum outcome outcome;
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

static void finish(struct probe *p, int error) {
        p->outcome = outcome_of(error);
        if (p->fd >= 0)
                close(TAKE_FD(p->fd));
}

static void discard(struct probe *p) {
        finish(p, ETIMEDOUT);
        free(p->name);
}

void prober_done(struct prober *b) {
        for (size_t i = 0; i < b->n; i++)
                discard(&b->v[i]);
        free(b->v);
        *b = (struct prober){ 0 };
}

bool node_probe_is_silence(int error) {
        return outcome_of(error) == SILENT;
}

int node_probe_connect(const struct vrrp_ip *ip, uint16_t port) {
        const struct linger reset = { .l_onoff = 1 }; /* leaves no TIME_WAIT entry in conntrack */
        struct sockaddr_storage to;
        socklen_t size = vrrp_ip_sockaddr(ip, port, 0, &to);
        CLEANUP(closep) int fd = socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        if (fd < 0)
                return -ENOBUFS;
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
        /* Delays the last ACK of the handshake by 200 ms, so that the reset comes first. */
        setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 0 }, sizeof(int));
        if (connect(fd, (struct sockaddr *)&to, size) < 0 && errno != EINPROGRESS)
                return -errno;
        return TAKE_FD(fd);
}

static void start(struct probe *p, struct cached_node *node, uint16_t port, int64_t now_ms) {
        const int fd = node_probe_connect(&node->ip, port);

        *p = (struct probe){
                .node = node, .ip = node->ip, .port = port, .fd = fd < 0 ? -1 : fd, .sent_ms = now_ms
        };
        if (fd < 0)
                finish(p, -fd);
}

/* Waits for answers until the round is over. Returns false if it cannot wait. */
static bool collect(struct prober *b) {
        int64_t end_us = monotonic_us() + TIMEOUT_MS * INT64_C(1000), left_ms = TIMEOUT_MS;
        CLEANUP(freep) struct pollfd *fds = calloc(b->n + 1, sizeof *fds);
        size_t pending = 0;
        int r = 0;

        if (!fds)
                return false;
        for (size_t i = 0; i < b->n; i++) {
                fds[i] = (struct pollfd){ .fd = b->v[i].fd, .events = POLLOUT };
                pending += fds[i].fd >= 0;
        }
        while (pending && (r = poll(fds, b->n, left_ms > 0 ? (int)left_ms : 0)) > 0) {
                for (size_t i = 0; i < b->n; i++) {
                        socklen_t size = sizeof(int);
                        int error = 0;

                        if (fds[i].fd < 0 || !fds[i].revents)
                                continue;
                        getsockopt(TAKE_FD(fds[i].fd), SOL_SOCKET, SO_ERROR, &error, &size);
                        finish(&b->v[i], error);
                        pending--;
                }
                left_ms = (end_us - monotonic_us()) / 1000;
        }
        return r >= 0;
}

/* Takes the probes of one node, with the newest first. An answer makes all older probes unnecessary. */
static void record_node(struct probe *v, size_t n, int64_t now_ms) {
        bool all_sent = !v->name;
        size_t i = 0;

        for (; i < n && v[i].outcome != ANSWERED; i++)
                all_sent &= v[i].outcome != NOT_SENT;
        if (i < n)
                evidence_answer(&v->node->evidence, now_ms - v[i].sent_ms, now_ms);
        else if (all_sent)
                evidence_probe(&v->node->evidence, false, now_ms);
        for (; i < n; i++)
                finish(&v[i], ETIMEDOUT);
}

static int by_node_and_age(const void *left, const void *right) {
        const struct probe *a = left, *b = right;

        return a->node != b->node ? strcmp(a->node->name, b->node->name) : (int)(b->sent_ms - a->sent_ms);
}

static void record(struct prober *b, int64_t now_ms) {
        size_t first = 0;

        qsort(b->v, b->n, sizeof *b->v, by_node_and_age);
        for (size_t end = 1; end <= b->n; end++) {
                if (end < b->n && b->v[end].node == b->v[first].node)
                        continue;
                record_node(b->v + first, end - first, now_ms);
                first = end;
        }
}

/* Keeps the unanswered probes of the first port for the next round. */
static void suspend(struct prober *b) {
        size_t kept = 0;

        for (struct probe *p = b->v; p < b->v + b->n; p++) {
                const bool wanted = p->fd >= 0 && p->port == ports[0] && kept < LATE_PROBES_MAX;

                if (wanted && !p->name)
                        p->name = strdup(p->node->name);
                if (wanted && p->name)
                        b->v[kept++] = *p;
                else
                        discard(p);
        }
        b->n = kept;
}

/* Finds their nodes again, because the cache changes between two rounds. */
static void resume(struct prober *b, const struct cache *c, int64_t now_ms) {
        size_t kept = 0;

        for (struct probe *p = b->v; p < b->v + b->n; p++) {
                p->node = cache_find(&c->nodes, p->name);
                if (p->node && vrrp_ip_equal(&p->ip, &p->node->ip) && now_ms - p->sent_ms < LOSS_LATE_MS)
                        b->v[kept++] = *p;
                else
                        discard(p);
        }
        b->n = kept;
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
                return n->member || n->runs_dns || now_ms < e->patient_until_ms ? 1 : workers;
        if (e->silent < LOSS_VOTE_ROUNDS ||
            (evidence_is_silent(e, 1, now_ms) && (!e->crowded || workers == 1)))
                return 1;
        return workers + RESTING_ROUNDS - 1;
}

void node_probe_round(struct prober *b, struct cache *c, const char *own_node, unsigned round) {
        const int64_t now_ms = monotonic_us() / 1000;
        const size_t workers = worker_period(c, now_ms);

        if (!ARRAY_RESIZE(b->v, b->n + c->nodes.n * ARRAY_SIZE(ports) + 1))
                return;
        resume(b, c, now_ms);
        for (size_t i = 0; i < c->nodes.n; i++) {
                struct cached_node *n = c->nodes.v[i];

                if (!strcmp(n->name, own_node))
                        evidence_probe(&n->evidence, true, now_ms);
                else if (!vrrp_ip_none(&n->ip) && (round + i) % period_of(n, workers, now_ms) == 0)
                        for (size_t j = 0; j < (n->evidence.silent ? ARRAY_SIZE(ports) : 1); j++)
                                start(&b->v[b->n++], n, ports[j], now_ms);
        }
        if (collect(b))
                record(b, now_ms);
        suspend(b);
}

bool node_answers(const struct vrrp_ip *ip) {
        struct cached_node node = { .name = (char[]){ "node" }, .ip = *ip };
        struct cache cache = { .nodes = { (void *[]){ &node }, 1 } };
        CLEANUP(prober_done) struct prober b = { 0 };

        for (unsigned i = 0; i < LOSS_VOTE_ROUNDS; i++) {
                const int64_t end_us = monotonic_us() + TIMEOUT_MS * INT64_C(500);

                node_probe_round(&b, &cache, "", i);
                if (node.evidence.silent <= i)
                        return true;
                if (monotonic_us() < end_us) /* an ICMP error comes at once */
                        wait_pause(TIMEOUT_MS);
        }
        return false;
}
