/* The search for the largest packet that reaches a pod. It uses ICMP echo, which the kernel answers, so the
 * other pod needs no program, and a busy node does not look like packet loss. */
#include "agent/base/common/monotonic.h"
#include "agent/diagnostics/check/probe.h"
#include "vrrp/protocol/ip.h"
#include <netinet/icmp6.h>
#include <netinet/ip_icmp.h>
#include <poll.h>

enum { SMALL_PACKET = 84, LARGEST_PACKET = 65535, SIZES_PER_ROUND = 16, ROUND_MS = 400, ROUNDS = 12 };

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
        int64_t end_us = monotonic_us() + (int64_t)ROUND_MS * 1000, left_us;

        while (p->largest < p->mtu && (left_us = end_us - monotonic_us()) > 0) {
                ssize_t n;

                (void)poll(&(struct pollfd){ .fd = p->fd, .events = POLLIN }, 1, (int)(left_us / 1000) + 1);
                while ((n = recv(p->fd, p->packet, sizeof p->packet, 0)) > 0)
                        if (n + p->f->header > p->largest)
                                p->largest = (int)n + p->f->header;
        }
}

/* Each round repeats the full size, so that occasional packet loss is not taken for a size limit. */
static void search(struct pinger *p) {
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

void check_ping(struct check_probe *p) {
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
        search(&pinger);
        p->reading.path.largest = pinger.largest;
        p->reading.path.path_mtu = route_mtu(&to, f);
}
