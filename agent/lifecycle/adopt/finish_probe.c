#include "agent/lifecycle/adopt/finish_probe.h"
#include <errno.h>
#include <netdb.h>
#include <sys/socket.h>

enum { TEXT = 64, BATCH = 256 };

DEFINE_CLEANUP(struct addrinfo *, freeaddrinfo)

static struct addrinfo *socket_address(const struct vrrp_ip *ip, uint16_t port) {
        const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                        .ai_socktype = SOCK_DGRAM };
        struct addrinfo *a = NULL;
        char service[8];

        snprintf(service, sizeof service, "%u", port);
        return getaddrinfo(vrrp_ip_text(ip).v, service, &hints, &a) == 0 ? a : NULL;
}

static int open_port(struct finish_probe *p, const struct vrrp_ip *ip, uint16_t port, struct error *e) {
        CLEANUP(freeaddrinfop) struct addrinfo *a = socket_address(ip, port);
        CLEANUP(closep) int fd = a ? socket(a->ai_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

        if (!a)
                return error_memory(e);
        if (fd < 0 || bind(fd, a->ai_addr, a->ai_addrlen) < 0)
                return error_errno(e, -errno, NULL, "failed to open UDP port %u at %s", port,
                                   vrrp_ip_text(ip).v);
        p->fd = TAKE_FD(fd);
        return 0;
}

static size_t datagram(int64_t token, size_t sender, char out[TEXT]) {
        return (size_t)snprintf(out, TEXT, "triarch adopt %lld %zu", (long long)token, sender);
}

int finish_probe_exchange(struct finish_probe *p, const struct vrrp_list *list, size_t self, uint16_t port,
                          int64_t token, struct error *e) {
        char text[TEXT], got[TEXT];
        int r = p->fd < 0 ? open_port(p, &list->v[self].address, port, e) : 0;
        ssize_t size;

        if (r < 0)
                return r;
        p->reached |= 1U << self;
        for (size_t i = 0; i < list->n; i++) {
                CLEANUP(freeaddrinfop) struct addrinfo *a = socket_address(&list->v[i].address, port);

                if (a && i != self) /* the receiver reports a lost datagram */
                        (void)sendto(p->fd, text, datagram(token, self, text), 0, a->ai_addr, a->ai_addrlen);
        }
        for (unsigned n = 0; n < BATCH && (size = recv(p->fd, got, sizeof got, 0)) >= 0; n++)
                for (size_t i = 0; i < list->n; i++)
                        if (datagram(token, i, text) == (size_t)size && !memcmp(text, got, (size_t)size))
                                p->reached |= 1U << i;
        return 0;
}

void finish_probe_done(struct finish_probe *p) {
        closep(&p->fd);
        *p = (struct finish_probe){ .fd = -1 };
}
