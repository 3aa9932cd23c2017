#include "agent/diagnostics/check/probe.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/settings.h"
#include "agent/base/tls/tcp.h"
#include "agent/base/util/file.h"
#include "vrrp/protocol/ip.h"
#include <errno.h>
#include <netdb.h>
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <pthread.h>

#define ACCOUNT_DIR "/var/run/secrets/kubernetes.io/serviceaccount"
enum { CONNECT_MS = 2000, REPLY_MS = 5000, ACCOUNT_FILE_MAX = 1 << 20 };
/* The time for a new pod's routes to appear, and for a new Service to reach kube-proxy and CoreDNS. */
enum { ROUTES_S = 4, SERVICE_S = 10 };
enum { REPEATS = 12, FAILURES_ALLOWED = 1 };
constexpr uint64_t REPEATS_S = 8;

const char *const check_kind_names[CHECK_KINDS] = {
        [CHECK_PATH] = "path",   [CHECK_SERVICE] = "service", [CHECK_DNS] = "dns",
        [CHECK_API] = "api",     [CHECK_TCP] = "tcp",         [CHECK_SESSION] = "session",
        [CHECK_FSYNC] = "fsync", [CHECK_ALLOWED] = "allowed", [CHECK_DENIED] = "denied",
};

typedef enum check_outcome (*attempt_fn)(struct check_probe *p);

/* ---- the path MTU ---- */

/* The search for the largest packet that reaches a pod. It uses ICMP echo, which the kernel answers, so the
 * other pod needs no program, and a busy node does not look like packet loss. */

enum { SMALL_PACKET = 84, LARGEST_PACKET = 65535, SIZES_PER_ROUND = 16, ROUNDS = 12 };
constexpr int64_t ROUND_MS = 400;

static const struct family {
        int protocol, level, get_mtu, discover, ignore_path_mtu, header;
        uint8_t echo;
} ipv4 = { IPPROTO_ICMP, IPPROTO_IP, IP_MTU, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE, 20, ICMP_ECHO },
  ipv6 = { IPPROTO_ICMPV6,      IPPROTO_IPV6, IPV6_MTU,          IPV6_MTU_DISCOVER,
           IPV6_PMTUDISC_PROBE, 40,           ICMP6_ECHO_REQUEST };

struct pinger {
        const struct family *f;
        int fd, mtu, largest;
        uint8_t packet[LARGEST_PACKET];
};

static int connected(const struct vrrp_ip *to, int protocol) {
        CLEANUP(closep) int fd = socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
        struct sockaddr_storage sa;
        socklen_t size = vrrp_ip_sockaddr(to, CHECK_PORT, 0, &sa);

        return fd < 0 || connect(fd, (const void *)&sa, size) < 0 ? -1 : TAKE_FD(fd);
}

/* Returns the MTU that a new connection would use, or 0. */
static int route_mtu(const struct vrrp_ip *to, const struct family *f) {
        CLEANUP(closep) int fd = connected(to, IPPROTO_UDP);
        socklen_t size = sizeof(int);
        int mtu;

        if (fd < 0 || getsockopt(fd, f->level, f->get_mtu, &mtu, &size) < 0)
                return 0;
        return mtu < LARGEST_PACKET ? mtu : LARGEST_PACKET;
}

static void send_echo(struct pinger *p, int size) {
        p->packet[0] = p->f->echo;
        /* The first call may only report the ICMP error for an earlier packet. */
        for (int i = 0; i < 2 && send(p->fd, p->packet, (size_t)(size - p->f->header), 0) < 0; i++)
                continue;
}

static void collect_replies(struct pinger *p) {
        int64_t end_us = monotonic_us() + ROUND_MS * 1000, left_us;

        while (p->largest < p->mtu && (left_us = end_us - monotonic_us()) > 0) {
                ssize_t n;

                (void)poll(&(struct pollfd){ .fd = p->fd, .events = POLLIN }, 1, (int)(left_us / 1000) + 1);
                while ((n = recv(p->fd, p->packet, sizeof p->packet, 0)) > 0)
                        if (n + p->f->header > p->largest)
                                p->largest = (int)n + p->f->header;
        }
}

/* Each round repeats the full size, so that occasional packet loss is not taken for a size limit. */
static void search_size(struct pinger *p) {
        int step = p->mtu;

        for (int round = 0; round < ROUNDS && p->largest < p->mtu; round++) {
                if (p->largest == 0)
                        send_echo(p, SMALL_PACKET);
                else {
                        step = (step + SIZES_PER_ROUND - 1) / SIZES_PER_ROUND;
                        for (int i = 1; i <= SIZES_PER_ROUND && p->largest + i * step < p->mtu; i++)
                                send_echo(p, p->largest + i * step);
                }
                send_echo(p, p->mtu);
                collect_replies(p);
        }
}

static void probe_ping(struct check_probe *p) {
        CLEANUP(closep) int fd = -1;
        struct pinger pinger = { 0 };
        const struct family *f;
        struct vrrp_ip to;

        if (vrrp_ip_parse(p->target, &to) < 0)
                return;
        f = pinger.f = to.family == AF_INET ? &ipv4 : &ipv6;
        pinger.fd = fd = connected(&to, f->protocol);
        if (fd < 0 || setsockopt(fd, f->level, f->discover, &f->ignore_path_mtu, sizeof(int)) < 0)
                return;
        p->reading.path.mtu = pinger.mtu = route_mtu(&to, f);
        search_size(&pinger);
        p->reading.path.largest = pinger.largest;
        p->reading.path.path_mtu = route_mtu(&to, f);
}

/* ---- the probes ---- */

static enum check_outcome with_detail(struct check_probe *p, enum check_outcome outcome, const char *text) {
        snprintf(p->reading.detail, sizeof p->reading.detail, "%.*s", CHECK_DETAIL_SIZE - 1, text);
        return outcome;
}

static enum check_outcome outcome_of(int fd) {
        if (fd >= 0)
                return CHECK_OK;
        return fd == -ETIMEDOUT ? CHECK_TIMEOUT : fd == -ECONNREFUSED ? CHECK_REFUSED : CHECK_UNREACHABLE;
}

static enum check_outcome try_connect(struct check_probe *p) {
        CLEANUP(closep) int fd = tcp_connect(p->target, p->port, NULL, CONNECT_MS, NULL);

        return outcome_of(fd);
}

static enum check_outcome try_closed_port(struct check_probe *p) {
        const enum check_outcome outcome = try_connect(p);

        return outcome == CHECK_REFUSED ? CHECK_OK : outcome;
}

static enum check_outcome try_server(struct check_probe *p) {
        CLEANUP(closep) int fd = tcp_connect(p->target, p->port, NULL, CONNECT_MS, NULL);
        char reply[sizeof CHECK_GREETING] = "";

        if (fd < 0)
                return outcome_of(fd);
        if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, REPLY_MS) <= 0)
                return CHECK_TIMEOUT;
        if (read(fd, reply, sizeof reply - 1) < 0 || strcmp(reply, CHECK_GREETING) != 0)
                return with_detail(p, CHECK_ERROR, "wrong reply");
        return CHECK_OK;
}

static enum check_outcome try_lookup(struct check_probe *p) {
        struct addrinfo *list;
        int r = getaddrinfo(p->target, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &list);

        if (r != 0)
                return r == EAI_AGAIN ? CHECK_TIMEOUT : with_detail(p, CHECK_ERROR, gai_strerror(r));
        r = getnameinfo(list->ai_addr, list->ai_addrlen, p->reading.detail, sizeof p->reading.detail, NULL, 0,
                        NI_NUMERICHOST);
        freeaddrinfo(list);
        return r == 0 ? CHECK_OK : CHECK_UNTESTED;
}

/* Works like client-go in a pod. Every authenticated user may read /api, but an anonymous one may not. */
static enum check_outcome try_api(struct check_probe *p) {
        const char *host = getenv("KUBERNETES_SERVICE_HOST"), *port = getenv("KUBERNETES_SERVICE_PORT");
        CLEANUP(secret_freep) char *ca = NULL, *token = NULL, *body = NULL;
        CLEANUP(kube_freep) struct kube *k = NULL;
        char url[CONFIG_URL_SIZE];
        struct error e;
        int r;

        if (!host || !port || file_read(ACCOUNT_DIR "/ca.crt", ACCOUNT_FILE_MAX, &ca, NULL) < 0 ||
            file_read(ACCOUNT_DIR "/token", ACCOUNT_FILE_MAX, &token, NULL) < 0)
                return with_detail(p, CHECK_ERROR, "the pod has no service account token");
        config_url(host, (unsigned)strtoul(port, NULL, 10), url);
        if (kube_new(&(struct kube_identity){ .server = url, .ca_pem = ca, .token = token }, &k, &e) < 0)
                return with_detail(p, CHECK_ERROR, e.message);
        kube_limits(k, REPLY_MS, 0);
        if ((r = kube_get_raw(k, "/api", &body, &e)) == 0)
                return CHECK_OK;
        return r == -EAGAIN ? CHECK_TIMEOUT : with_detail(p, CHECK_ERROR, e.message);
}

static void until_success(struct check_probe *p, attempt_fn attempt, unsigned seconds) {
        struct waiting w = wait_begin((uint64_t)seconds * 1000000, 250);

        do
                p->reading.outcome = attempt(p);
        while (p->reading.outcome != CHECK_OK && wait_more(&w));
}

/* A Service chooses a backend for each connection, so one success says little about the others. */
static void repeatedly(struct check_probe *p, attempt_fn attempt) {
        struct check_reading *r = &p->reading;
        struct waiting w;

        until_success(p, attempt, SERVICE_S);
        w = wait_begin(REPEATS_S * 1000000, 10);
        while (r->outcome == CHECK_OK && ++r->repeated.tries < REPEATS && wait_more(&w)) {
                struct check_probe again = *p;
                enum check_outcome outcome = attempt(&again);

                if (outcome != CHECK_OK && ++r->repeated.failures > FAILURES_ALLOWED) {
                        r->repeated.tries++;
                        r->outcome = with_detail(p, outcome, again.reading.detail);
                }
        }
}

/* A new policy takes a moment to apply, and a server that has just started may not listen yet. So the
 * connection counts as denied only if it keeps failing. */
static void until_denied(struct check_probe *p) {
        struct waiting w = wait_begin((uint64_t)SERVICE_S * 1000000, 250);

        do
                until_success(p, try_connect, ROUTES_S);
        while (p->reading.outcome == CHECK_OK && wait_more(&w));
}

static void *run_probe(void *userdata) {
        struct check_probe *p = userdata;

        switch (p->kind) {
        case CHECK_PATH:
                until_success(p, try_server, ROUTES_S);
                probe_ping(p);
                break;
        case CHECK_SERVICE:
                repeatedly(p, try_server);
                break;
        case CHECK_DNS:
                repeatedly(p, try_lookup);
                break;
        case CHECK_API:
                repeatedly(p, try_api);
                break;
        case CHECK_TCP:
                until_success(p, try_connect, ROUTES_S);
                break;
        case CHECK_SESSION:
                check_session(p);
                break;
        case CHECK_FSYNC:
                check_fsync(p);
                break;
        case CHECK_ALLOWED:
                until_success(p, try_closed_port, SERVICE_S);
                break;
        case CHECK_DENIED:
                until_denied(p);
                break;
        case CHECK_KINDS:
                break;
        }
        return NULL;
}

void check_probes_run(struct check_probe *v, size_t n) {
        pthread_t threads[CHECK_POD_PROBES];
        size_t started = 0;

        for (size_t i = 0; i < n; i++)
                if (started < ARRAY_SIZE(threads) &&
                    pthread_create(&threads[started], NULL, run_probe, &v[i]) == 0)
                        started++;
                else
                        run_probe(&v[i]);
        while (started > 0)
                pthread_join(threads[--started], NULL);
}

static int listen_on(uint8_t family) {
        CLEANUP(closep) int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        struct sockaddr_storage sa;
        socklen_t size = vrrp_ip_sockaddr(&(struct vrrp_ip){ .family = family }, CHECK_PORT, 0, &sa);

        if (fd < 0 ||
            (family == AF_INET6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int)) < 0) ||
            bind(fd, (const void *)&sa, size) < 0 || listen(fd, SOMAXCONN) < 0)
                return -errno;
        return TAKE_FD(fd);
}

int check_serve(struct error *e) {
        CLEANUP(closep) int fd = listen_on(AF_INET6);

        if (fd < 0 && (fd = listen_on(AF_INET)) < 0)
                return error_errno(e, fd, NULL, "failed to listen on port %d", CHECK_PORT);
        fputs(CHECK_GREETING, stdout);
        fflush(stdout);
        for (;;) {
                CLEANUP(closep) int client = accept4(fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

                if (client >= 0)
                        (void)send(client, CHECK_GREETING, strlen(CHECK_GREETING), MSG_NOSIGNAL);
                else if (errno != ECONNABORTED && errno != EINTR)
                        return error_errno(e, -errno, NULL, "failed to accept a connection");
        }
}
