#include "agent/lifecycle/adopt/listen.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netpacket/packet.h>
#include <poll.h>

enum { INTERVALS = 2, SPARE_US = 500000, POLL_MS = 100 };

/* Opens a packet socket for the VRRP packets of one family. Only ETH_P_ALL includes outgoing packets. It also
 * includes those of the interface's VLANs, which the filter drops. */
static int open_socket(const char *interface, uint8_t family) {
        const bool ipv4 = family == AF_INET;
        struct sock_filter code[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 5),
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ipv4 ? ETH_P_IP : ETH_P_IPV6, 0, 3),
                BPF_STMT(BPF_LD | BPF_B | BPF_ABS,
                         ipv4 ? offsetof(struct ip, ip_p) : offsetof(struct ip6_hdr, ip6_nxt)),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, VRRP_PROTOCOL, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
                BPF_STMT(BPF_RET | BPF_K, 0),
        };
        const struct sock_fprog filter = { ARRAY_SIZE(code), code };
        const struct sockaddr_ll address = { .sll_family = AF_PACKET,
                                             .sll_protocol = htons(ETH_P_ALL),
                                             .sll_ifindex = (int)if_nametoindex(interface) };
        CLEANUP(closep) int fd = -1;

        if (address.sll_ifindex == 0)
                return -ENODEV;
        fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
        if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) < 0 ||
            bind(fd, (const struct sockaddr *)&address, sizeof address) < 0)
                return -errno;
        return TAKE_FD(fd);
}

static bool read_ipv6(const uint8_t *data, size_t size, struct vrrp_packet *ret) {
        struct ip6_hdr header;

        if (size < sizeof header)
                return false;
        memcpy(&header, data, sizeof header);
        *ret = (struct vrrp_packet){ .src.family = AF_INET6,
                                     .dst.family = AF_INET6,
                                     .hops = header.ip6_hlim,
                                     .msg = data + sizeof header,
                                     .size = ntohs(header.ip6_plen) };
        memcpy(ret->src.b, &header.ip6_src, sizeof header.ip6_src);
        memcpy(ret->dst.b, &header.ip6_dst, sizeof header.ip6_dst);
        return ret->size <= size - sizeof header;
}

/* Reads one packet, and returns false unless it is for this VRID. */
static bool receive(int fd, const struct vrrp_wire_config *own, struct adopt_advertisement *ret) {
        uint8_t data[sizeof(struct ip6_hdr) + VRRP_PACKET_MAX];
        const ssize_t n = recv(fd, data, sizeof data, 0);
        struct vrrp_received received;
        struct vrrp_packet packet;
        bool complete;

        if (n <= 0)
                return false;
        complete = own->addresses[0].family == AF_INET
                           ? vrrp_wire_ipv4(data, (size_t)n, &packet) == VRRP_ACCEPT
                           : read_ipv6(data, (size_t)n, &packet);
        if (!complete || vrrp_wire_vrid(&packet) != own->vrid)
                return false;
        *ret = (struct adopt_advertisement){ packet.src, vrrp_wire_decode(&packet, own, &received) };
        return true;
}

int adopt_listen(const struct keepalived_instance *instance, struct adopt_advertisement *ret) {
        const struct waiting w = wait_begin((uint64_t)instance->interval_us * INTERVALS + SPARE_US, 0);
        CLEANUP(closep) int fd = open_socket(instance->interface, instance->addresses[0].ip.family);
        struct vrrp_ip addresses[KEEPALIVED_ADDRESSES] = { 0 };
        const struct vrrp_wire_config own = { .version = instance->version,
                                              .vrid = instance->vrid,
                                              .interval_us = instance->interval_us,
                                              .addresses = addresses,
                                              .n_addresses = instance->n_addresses,
                                              .password = instance->password };

        *ret = (struct adopt_advertisement){ .verdict = VRRP_ACCEPT };
        if (fd < 0)
                return fd;
        for (size_t i = 0; i < instance->n_addresses; i++)
                addresses[i] = instance->addresses[i].ip;
        while (!wait_is_over(&w)) {
                if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, POLL_MS) <= 0)
                        continue;
                if (receive(fd, &own, ret) && ret->verdict == VRRP_ACCEPT)
                        break;
        }
        return 0;
}
