#include "agent/diagnostics/check/probe.h"
#include "agent/base/clients/kube_raw.h"
#include "agent/base/common/wait.h"
#include "agent/base/config/settings.h"
#include "agent/base/tls/tcp.h"
#include "agent/base/util/file.h"
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>

#define ACCOUNT_DIR "/var/run/secrets/kubernetes.io/serviceaccount"
enum { CONNECT_MS = 2000, REPLY_MS = 5000, ACCOUNT_FILE_MAX = 1 << 20 };
/* The time for a new pod's routes to appear, and for a new Service to reach kube-proxy and CoreDNS. */
enum { ROUTES_S = 4, SERVICE_S = 10 };
enum { REPEATS = 12, REPEATS_S = 8, FAILURES_ALLOWED = 1 };

const char *const check_kind_names[CHECK_KINDS] = {
        [CHECK_PATH] = "path", [CHECK_SERVICE] = "service", [CHECK_DNS] = "dns",     [CHECK_API] = "api",
        [CHECK_TCP] = "tcp",   [CHECK_SESSION] = "session", [CHECK_FSYNC] = "fsync",
};

typedef enum check_outcome (*attempt_fn)(struct check_probe *p);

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
        w = wait_begin((uint64_t)REPEATS_S * 1000000, 10);
        while (r->outcome == CHECK_OK && ++r->repeated.tries < REPEATS && wait_more(&w)) {
                struct check_probe again = *p;
                enum check_outcome outcome = attempt(&again);

                if (outcome != CHECK_OK && ++r->repeated.failures > FAILURES_ALLOWED) {
                        r->repeated.tries++;
                        r->outcome = with_detail(p, outcome, again.reading.detail);
                }
        }
}

static void *run_probe(void *userdata) {
        struct check_probe *p = userdata;

        switch (p->kind) {
        case CHECK_PATH:
                until_success(p, try_server, ROUTES_S);
                check_ping(p);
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
