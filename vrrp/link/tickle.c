#include "vrrp/link/tickle.h"
#include "agent/base/util/macros.h"
#include "vrrp/link/diagmsg.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <netinet/tcp.h>
#include <sys/time.h>

enum { READ_SIZE = 16 * 1024 };

DEFINE_CLEANUP(struct mnl_socket *, mnl_socket_close)

/* ---- sock_diag ---- */

struct search {
        const struct vrrp_endpoint *server;
        void (*found)(struct search *s, const struct vrrp_diag *m, const struct vrrp_endpoint *remote);
        struct vrrp_endpoint *clients;
        size_t n, max;
        bool ended;
        int error, abort_error;
};

static void on_message(const struct vrrp_diag *m, void *userdata) {
        struct search *s = userdata;
        struct vrrp_endpoint remote = { .ip.family = m->local.family, .port = ntohs(m->id.idiag_dport) };
        size_t size = vrrp_ip_size(&remote.ip);

        if (m->kind == VRRP_DIAG_END) {
                s->ended = true;
                s->error = m->error;
                return;
        }
        /* A dual-stack socket has an IPv4 address in its last four bytes. */
        memcpy(remote.ip.b, (const uint8_t *)m->id.idiag_dst + (m->family == AF_INET6 ? 16 - size : 0), size);
        /* A connection that this host opens to its own address has that address at both ends. */
        if (s->found && !vrrp_ip_equal(&remote.ip, &m->local))
                s->found(s, m, &remote);
}

/* Sends one request on a socket of its own, so that s->found may send further ones. */
static int transact(const void *request, size_t size, struct search *s) {
        CLEANUP(mnl_socket_closep) struct mnl_socket *nl = mnl_socket_open2(NETLINK_SOCK_DIAG, SOCK_CLOEXEC);
        alignas(struct nlmsghdr) uint8_t buf[READ_SIZE];
        const struct timeval limit = { .tv_sec = 1 };
        ssize_t n;

        if (!nl || mnl_socket_sendto(nl, request, size) < 0)
                return -errno;
        setsockopt(mnl_socket_get_fd(nl), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
        for (s->ended = false; !s->ended;) {
                if ((n = mnl_socket_recvfrom(nl, buf, sizeof buf)) < 0)
                        return -errno;
                if (vrrp_diag_parse(buf, (size_t)n, on_message, s) < 0)
                        return -EBADMSG;
        }
        return s->error;
}

static bool is_served(const struct search *s, const struct vrrp_diag *m) {
        return vrrp_ip_equal(&m->local, &s->server->ip) && ntohs(m->id.idiag_sport) == s->server->port;
}

static int search_served(struct search *s) {
        alignas(struct nlmsghdr) uint8_t request[VRRP_DIAG_REQUEST_MAX];
        int r = transact(request, vrrp_diag_dump(request, 1, AF_INET6, &s->server->ip), s);

        /* Each search scans the kernel's whole table. Only one socket can listen on the port, so a server
         * with dual-stack connections has no others. A kernel without IPv6 refuses the first search. */
        if (s->server->ip.family == AF_INET && s->ended && s->n == 0)
                r = transact(request, vrrp_diag_dump(request, 1, AF_INET, &s->server->ip), s);
        return r < 0 ? r : (int)s->n;
}

static void add_client(struct search *s, const struct vrrp_diag *m, const struct vrrp_endpoint *remote) {
        if (is_served(s, m) && s->n < s->max)
                s->clients[s->n++] = *remote;
}

int vrrp_tickle_list(const struct vrrp_endpoint *server, struct vrrp_endpoint *clients, size_t max) {
        return search_served(
                &(struct search){ .server = server, .found = add_client, .clients = clients, .max = max });
}

static void abort_socket(struct search *s, const struct vrrp_diag *m) {
        alignas(struct nlmsghdr) uint8_t request[VRRP_DIAG_REQUEST_MAX];
        const int r = transact(request, vrrp_diag_destroy(request, 1, m), &(struct search){ 0 });

        s->n += r == 0;
        if (r < 0 && r != -ENOENT) /* ENOENT: it has already closed */
                s->abort_error = r;
}

static void abort_served(struct search *s, const struct vrrp_diag *m, const struct vrrp_endpoint *remote) {
        (void)remote;
        if (is_served(s, m))
                abort_socket(s, m);
}

int vrrp_tickle_abort_served(const struct vrrp_endpoint *server) {
        struct search s = { .server = server, .found = abort_served };
        const int r = search_served(&s);

        return r == 0 ? s.abort_error : r;
}

static void abort_client(struct search *s, const struct vrrp_diag *m, const struct vrrp_endpoint *remote) {
        if (vrrp_ip_equal(&remote->ip, &s->server->ip) && remote->port == s->server->port)
                abort_socket(s, m);
}

int vrrp_tickle_abort_local(const struct vrrp_endpoint *server) {
        alignas(struct nlmsghdr) uint8_t request[VRRP_DIAG_REQUEST_MAX];

        return transact(request, vrrp_diag_dump_clients(request, 1, &server->ip),
                        &(struct search){ .server = server, .found = abort_client });
}

/* ---- the segments ---- */

static uint32_t add_words(uint32_t sum, const void *data, size_t size) {
        const uint8_t *p = data;

        for (size_t i = 0; i < size; i += 2)
                sum += (uint32_t)(p[i] << 8 | p[i + 1]);
        return sum;
}

/* The pseudo-headers of IPv4 and IPv6 add up to the same terms (RFC 9293 section 3.1). */
static struct tcphdr segment(const struct vrrp_endpoint *from, const struct vrrp_endpoint *to) {
        struct tcphdr h = { .th_sport = htons(from->port),
                            .th_dport = htons(to->port),
                            .th_off = sizeof h / 4,
                            .th_flags = TH_SYN | TH_ACK };
        uint32_t sum = add_words(IPPROTO_TCP + sizeof h, &h, sizeof h);

        sum = add_words(add_words(sum, from->ip.b, sizeof from->ip.b), to->ip.b, sizeof to->ip.b);
        while (sum > 0xffff)
                sum = (sum >> 16) + (sum & 0xffff);
        h.th_sum = htons((uint16_t)~sum);
        return h;
}

int vrrp_tickle_send(const struct vrrp_endpoint *server, const struct vrrp_endpoint *clients, size_t n) {
        /* Not kept open: a raw socket gets a copy of each TCP segment that arrives for its address. */
        CLEANUP(closep)
        int fd = socket(server->ip.family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
        struct sockaddr_storage address;
        socklen_t size = vrrp_ip_sockaddr(&server->ip, 0, 0, &address);

        if (fd < 0 || bind(fd, (struct sockaddr *)&address, size) < 0)
                return -errno;
        for (size_t i = 0; i < n; i++) {
                struct tcphdr h = segment(server, &clients[i]);

                size = vrrp_ip_sockaddr(&clients[i].ip, 0, 0, &address);
                (void)sendto(fd, &h, sizeof h, 0, (struct sockaddr *)&address, size);
        }
        return 0;
}

static void set_source(struct msghdr *m, const struct vrrp_ip *ip) {
        struct cmsghdr *c = m->msg_control;

        if (ip->family == AF_INET) {
                const struct in_pktinfo info = { .ipi_spec_dst = vrrp_ip_in(ip) };

                *c = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof info),
                                       .cmsg_level = IPPROTO_IP,
                                       .cmsg_type = IP_PKTINFO };
                memcpy(CMSG_DATA(c), &info, sizeof info);
        } else {
                const struct in6_pktinfo info = { .ipi6_addr = vrrp_ip_in6(ip) };

                *c = (struct cmsghdr){ .cmsg_len = CMSG_LEN(sizeof info),
                                       .cmsg_level = IPPROTO_IPV6,
                                       .cmsg_type = IPV6_PKTINFO };
                memcpy(CMSG_DATA(c), &info, sizeof info);
        }
        m->msg_controllen = c->cmsg_len;
}

/* Older kernels do not let a raw socket bind to another host's address, so the message names its source. */
int vrrp_tickle_send_as(const struct vrrp_endpoint *server, const struct vrrp_endpoint *client) {
        CLEANUP(closep)
        int fd = socket(server->ip.family, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_TCP);
        alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(struct in6_pktinfo))] = { 0 };
        const bool ipv4 = server->ip.family == AF_INET;
        struct tcphdr h = segment(server, client);
        struct sockaddr_storage to;
        struct msghdr m = { .msg_name = &to,
                            .msg_namelen = vrrp_ip_sockaddr(&client->ip, 0, 0, &to),
                            .msg_iov = &(struct iovec){ &h, sizeof h },
                            .msg_iovlen = 1,
                            .msg_control = control };

        if (fd < 0 || setsockopt(fd, ipv4 ? IPPROTO_IP : IPPROTO_IPV6,
                                 ipv4 ? IP_TRANSPARENT : IPV6_TRANSPARENT, &(int){ 1 }, sizeof(int)) < 0)
                return -errno;
        set_source(&m, &server->ip);
        return sendmsg(fd, &m, 0) < 0 ? -errno : 0;
}
