#include "agent/failover/health/probe_takeover.h"
#include <assert.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>

enum { READY_FAILURES = 2, ETHERNET_MSS = 1460 };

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

/* Connecting a UDP socket only looks the route up. A dump of the routes would cost much more in a large
 * cluster. */
static bool has_route(const struct vrrp_ip *from, const struct vrrp_ip *to) {
        CLEANUP(closep) int fd = socket(to->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct sockaddr_storage address;
        socklen_t size;

        if (fd < 0)
                return false;
        if (from->family == to->family) { /* for rules that select a table by the source */
                size = vrrp_ip_sockaddr(from, 0, 0, &address);
                (void)!bind(fd, (struct sockaddr *)&address, size);
        }
        size = vrrp_ip_sockaddr(to, 9, 0, &address);
        return connect(fd, (struct sockaddr *)&address, size) == 0;
}

/* The addresses are reserved for documentation (RFC 5737, RFC 9637), so no other route leads to them. */
bool route_probe(uint8_t family, const struct vrrp_ip *node_ip) {
        static const struct vrrp_ip v4 = { AF_INET, { 203, 0, 113, 251 } },
                                    v6 = { AF_INET6, { 0x3f, 0xff, 0x0f, 0xff, [15] = 1 } };

        return has_route(node_ip, family == AF_INET ? &v4 : &v6);
}

/* Returns the first failed check that is not of a KMS, as in "[-]etcd failed: reason withheld", or NULL. */
static const char *failed_check(const char *body) {
        static const char kms[] = "[-]kms-provider";
        const char *check = strstr(body, "[-]");

        while (check && !strncmp(check, kms, strlen(kms)))
                check = strstr(check + 1, "[-]");
        return check;
}

static enum takeover_answer answer_of(const struct http_result *r) {
        static const enum takeover_answer answers[] = {
                [HTTP_ANSWERED] = TAKEOVER_ANSWER_READY,      [HTTP_REFUSED] = TAKEOVER_ANSWER_REFUSED,
                [HTTP_TIMEOUT] = TAKEOVER_ANSWER_TIMEOUT,     [HTTP_BROKEN] = TAKEOVER_ANSWER_BROKEN,
                [HTTP_UNTRUSTED] = TAKEOVER_ANSWER_UNTRUSTED, [HTTP_LOCAL_FILES] = TAKEOVER_ANSWER_NONE,
        };

        /* A status below 500 concerns this request only, and shows that the server is reachable. */
        if (r->failure == HTTP_ANSWERED && r->status >= 500 &&
            (failed_check(r->body) || !strstr(r->body, "[-]")))
                return TAKEOVER_ANSWER_NOT_READY;
        return answers[r->failure];
}

static void describe_fault(const struct http_result *r, char out[TAKEOVER_REASON]) {
        const char *check = failed_check(r->body);

        if (r->failure == HTTP_TIMEOUT)
                snprintf(out, TAKEOVER_REASON, "it does not respond");
        else if (r->failure != HTTP_ANSWERED)
                snprintf(out, TAKEOVER_REASON, "%s", r->error);
        else if (check)
                snprintf(out, TAKEOVER_REASON, "/readyz: %.*s", (int)strcspn(check + 3, ":\n"), check + 3);
        else
                snprintf(out, TAKEOVER_REASON, "/readyz: HTTP %u", r->status);
}

/* A server that is down already fails the apiServer check. */
static bool is_up_but_not_ready(enum takeover_answer a) {
        return a == TAKEOVER_ANSWER_NOT_READY || a == TAKEOVER_ANSWER_UNTRUSTED ||
               a == TAKEOVER_ANSWER_TIMEOUT;
}

static void forget_fault(struct ready_probe *p) {
        *p->fault = '\0';
        p->failures = 0;
        p->shuts_down = false;
}

enum takeover_answer ready_probe_record(struct ready_probe *p, const struct http_result *r) {
        const enum takeover_answer answer = answer_of(r);

        if (r->failure == HTTP_ANSWERED)
                p->large_handshake = r->first_flight >= ETHERNET_MSS;
        if (r->failure == HTTP_ANSWERED && (r->status == 401 || r->status == 403))
                p->needs_certificate = !p->needs_certificate; /* ours may have expired */
        if (r->failure == HTTP_ANSWERED && (r->status == 200 || r->status == 500))
                p->has_kms = strstr(r->body, "]kms-provider");
        p->shuts_down = r->failure == HTTP_ANSWERED && strstr(r->body, "[-]shutdown");
        if (!is_up_but_not_ready(answer))
                forget_fault(p);
        else if (++p->failures >= READY_FAILURES)
                describe_fault(r, p->fault);
        return answer;
}

static void on_ready_result(void *userdata, const struct http_result *r) {
        struct ready_probe *p = userdata;

        p->call = NULL;
        p->done(p, ready_probe_record(p, r));
}

bool ready_probe_is_enabled(const struct config *c) {
        const struct http_check *h = &c->health.api_server;
        char url[CONFIG_URL_SIZE];
        size_t n;

        if (!c->cluster || !c->advertise_address || !h->enabled || !h->endpoint)
                return false;
        n = strlen(config_url(c->advertise_address, c->bind_port, url));
        return !strncmp(h->endpoint, url, n) && !strcmp(h->endpoint + n, "/livez?exclude=etcd");
}

static void write_padding(char *out, const char *prefix) {
        snprintf(out, READY_PADDING, "%s%0*d", prefix, (int)(READY_PADDING - 1 - strlen(prefix)), 0);
}

/* An audit log records the URL, so the padding is in a header if the server's handshake fills a frame, as it
 * does with an RSA certificate. Otherwise the response needs padding too: the server has no check with a name
 * of zeros, and says so. It echoes nothing that it does not also record. */
static void pad_request(struct ready_probe *p) {
        if (p->large_handshake) {
                write_padding(p->header, "X-Padding: ");
                p->request.header = p->header;
        } else {
                write_padding(p->url + strlen(p->url), "&exclude=");
        }
}

int ready_probe_start(struct ready_probe *p, struct http *http, const struct http_check *check,
                      const struct ready_target *target) {
        char url[CONFIG_URL_SIZE], address[CONFIG_HOST_PORT_SIZE];

        assert(!p->call);
        snprintf(p->url, sizeof p->url, "%s" READY_PATH, config_url(target->host, target->port, url));
        snprintf(p->connect_to, sizeof p->connect_to, "::%s",
                 config_host_port(vrrp_ip_text(&target->ip).v, target->port, address));
        p->request = (struct http_request){ .url = p->url,
                                            .connect_to = p->connect_to,
                                            .timeout_us = target->timeout_us,
                                            .max_body = READY_BODY,
                                            .ca_file = check->ca_file };
        pad_request(p);
        /* Anonymous like the kubelet's probes, because loading and using a key costs more than the rest. */
        if (p->needs_certificate) {
                p->request.cert_file = check->cert_file;
                p->request.key_file = check->key_file;
        }
        return http_get(http, &p->request, on_ready_result, p, &p->call);
}

void ready_probe_reset(struct ready_probe *p) {
        http_call_free(TAKE_PTR(p->call));
        forget_fault(p);
}
