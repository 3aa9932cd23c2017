#include "agent/state/members/translation.h"
#include "agent/base/common/tcp_table.h"
#include "agent/base/util/file.h"
#include "agent/state/render/static_pod.h"
#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#define LISTEN_FLAG "listen-peer-urls"

enum { CONNECT_MS = 300 };

bool translation_is_possible(const char *root, const struct config *c) {
        CLEANUP(static_pod_done) struct static_pod etcd = { 0 };
        const char *urls = config_argument(&c->etcd.extra_args, LISTEN_FLAG);
        char host[INET6_ADDRSTRLEN + 4];

        if (c->etcd_external.endpoints.n)
                return true;
        if (static_pod_load(root, "etcd", &etcd, NULL) == 0) /* a patch may have set the flag */
                urls = static_pod_flag(&etcd, LISTEN_FLAG);
        snprintf(host, sizeof host,
                 strchr(c->advertise_address, ':') ? "[%s]" : "/%s:", c->advertise_address);
        return urls && !strstr(urls, host);
}

struct vrrp_ip translation_private_ip(const struct config *c, const struct vrrp_ip *advertised) {
        char list[2 * INET6_ADDRSTRLEN + 2];
        struct vrrp_ip ip;

        snprintf(list, sizeof list, "%s", config_argument(&c->kubelet_extra_args, "node-ip") ?: "");
        for (char *rest = list, *item; (item = strsep(&rest, ", "));)
                if (vrrp_ip_parse(item, &ip) == 0 && ip.family == advertised->family)
                        return ip;
        return (struct vrrp_ip){ 0 };
}

static bool has_socket(uint16_t local_port, uint16_t remote_port) {
        CLEANUP(tcp_table_done) struct tcp_table table = { 0 };

        for (struct tcp_socket s; tcp_table_next(&table, &s);)
                if (s.local_port == local_port && s.remote_port == remote_port)
                        return true;
        return false;
}

/* Returns the source port of the connection, or 0 if it has failed. */
static uint16_t connect_to(int fd, const struct vrrp_ip *ip, uint16_t port) {
        struct pollfd p = { .fd = fd, .events = POLLOUT };
        struct sockaddr_storage address;
        socklen_t size = vrrp_ip_sockaddr(ip, port, 0, &address);

        if (connect(fd, (struct sockaddr *)&address, size) < 0 && errno != EINPROGRESS)
                return 0;
        if (poll(&p, 1, CONNECT_MS) != 1 || p.revents != POLLOUT)
                return 0;
        if (getsockname(fd, (struct sockaddr *)&address, &size) < 0)
                return 0;
        return ntohs(ip->family == AF_INET ? ((struct sockaddr_in *)&address)->sin_port
                                           : ((struct sockaddr_in6 *)&address)->sin6_port);
}

bool translation_leads_here(const struct vrrp_ip *ip, const uint16_t *ports, size_t n) {
        for (size_t i = 0; i < n; i++) {
                CLEANUP(closep) int fd = socket(ip->family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
                const uint16_t source = fd >= 0 ? connect_to(fd, ip, ports[i]) : 0;

                if (source != 0)
                        return has_socket(ports[i], source);
        }
        return false;
}
