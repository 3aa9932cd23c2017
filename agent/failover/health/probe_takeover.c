#include "agent/failover/health/probe_takeover.h"
#include <errno.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

enum { READY_REST_ROUNDS = 9, READY_FAILURES = 2, READY_BODY = 16384 };
enum { READY_TIMEOUT_US = 5000000 }; /* the API server waits 2 s for etcd */

static int on_port_event(sd_event_source *s, int fd, uint32_t events, void *userdata) {
        struct port_probe *p = userdata;

        (void)fd;
        if (!(events & (EPOLLERR | EPOLLHUP)))
                p->state = PORT_CONNECTED;
        p->source = sd_event_source_disable_unref(s);
        return 0;
}

void port_probe_start(struct port_probe *p, sd_event *loop, const struct vrrp_ip *ip, uint16_t port) {
        CLEANUP(closep) int fd = socket(ip->family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        struct sockaddr_storage to;
        socklen_t size = vrrp_ip_sockaddr(ip, port, 0, &to);

        if (fd < 0)
                return;
        /* The first option delays the last ACK, and the second makes close() send a reset. */
        setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){ 0 }, sizeof(int));
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = 1 }, sizeof(struct linger));
        if (connect(fd, (struct sockaddr *)&to, size) < 0 && errno != EINPROGRESS) {
                p->state = PORT_NO_CONNECTION;
                return;
        }
        if (sd_event_add_io(loop, &p->source, fd, EPOLLOUT, on_port_event, p) < 0)
                return;
        sd_event_source_set_io_fd_own(p->source, true);
        (void)TAKE_FD(fd);
        p->state = PORT_NO_CONNECTION;
}

enum port_state port_probe_finish(struct port_probe *p) {
        enum port_state state = p->state;

        sd_event_source_disable_unref(p->source);
        *p = (struct port_probe){ 0 };
        return state;
}

/* A server that is down or rejects our certificate already fails the apiServer check. */
static bool is_not_ready(const struct http_result *r) {
        return r->failure == HTTP_ANSWERED ? r->status >= 500
                                           : r->failure == HTTP_UNTRUSTED || r->failure == HTTP_TIMEOUT;
}

static void describe_fault(const struct http_result *r, char out[TAKEOVER_REASON]) {
        const char *check = strstr(r->body, "[-]"); /* "[-]etcd failed: reason withheld" */

        if (r->failure != HTTP_ANSWERED)
                snprintf(out, TAKEOVER_REASON, "%s", r->error);
        else if (check)
                snprintf(out, TAKEOVER_REASON, "/readyz: %.*s", (int)strcspn(check + 3, ":\n"), check + 3);
        else
                snprintf(out, TAKEOVER_REASON, "/readyz: HTTP %u", r->status);
}

static void on_ready_result(void *userdata, const struct http_result *r) {
        struct ready_probe *p = userdata;

        p->call = NULL;
        if (!is_not_ready(r)) {
                *p->fault = '\0';
                p->failures = 0;
                p->rest_rounds = READY_REST_ROUNDS;
        } else if (++p->failures >= READY_FAILURES)
                describe_fault(r, p->fault);
}

static bool has_default_check(const struct config *c) {
        const struct http_check *h = &c->health.api_server;
        char url[CONFIG_URL_SIZE];
        size_t n;

        if (!c->cluster || c->witness || !c->advertise_address || !h->enabled || !h->endpoint)
                return false;
        n = strlen(config_api_url(c, url));
        return !strncmp(h->endpoint, url, n) && !strcmp(h->endpoint + n, "/livez?exclude=etcd");
}

/* The certificate need not name the VIP if clients use a DNS name. A rollout can change that name without
 * restarting the agent, so it is not verified. */
static const char *verified_host(const struct config *c) {
        struct vrrp_ip endpoint;
        bool is_ip = c->endpoint_host && vrrp_ip_parse(c->endpoint_host, &endpoint) == 0;

        if (is_ip && c->vips.n && vrrp_ip_equal(&endpoint, &c->vips.items[0].addresses[0].ip))
                return c->endpoint_host;
        return c->advertise_address;
}

static void prepare_request(struct ready_probe *p, const struct config *c) {
        const struct http_check *h = &c->health.api_server;
        char url[CONFIG_URL_SIZE], local[CONFIG_HOST_PORT_SIZE];

        snprintf(p->url, sizeof p->url, "%s/readyz", config_url(verified_host(c), c->bind_port, url));
        snprintf(p->connect_to, sizeof p->connect_to, "::%s",
                 config_host_port(c->advertise_address, c->bind_port, local));
        p->request = (struct http_request){ .url = p->url,
                                            .connect_to = p->connect_to,
                                            .timeout_us = READY_TIMEOUT_US,
                                            .max_body = READY_BODY,
                                            .ca_file = h->ca_file,
                                            .cert_file = h->cert_file,
                                            .key_file = h->key_file };
}

void ready_probe_step(struct ready_probe *p, struct http *http, const struct config *c) {
        if (p->rest_rounds > 0) {
                p->rest_rounds--;
                return;
        }
        if (p->call || !has_default_check(c))
                return;
        prepare_request(p, c);
        (void)http_get(http, &p->request, on_ready_result, p, &p->call); /* the next round retries */
}

void ready_probe_done(struct ready_probe *p) {
        http_call_free(TAKE_PTR(p->call));
}
