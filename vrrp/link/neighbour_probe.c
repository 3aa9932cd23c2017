#include "agent/base/util/macros.h"
#include "vrrp/link/address.h"
#include "vrrp/link/arp.h"
#include "vrrp/link/macs.h"
#include "vrrp/link/nd.h"
#include "vrrp/link/neighbour.h"
#include "vrrp/link/wait.h"

#include <errno.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

enum { PROBES = 3 };

static int interface_mac(int fd, const char *ifname, uint8_t mac[6]) {
        struct ifreq q = { 0 };

        memcpy(q.ifr_name, ifname, strnlen(ifname, sizeof q.ifr_name - 1));
        if (ioctl(fd, SIOCGIFHWADDR, &q) < 0)
                return -errno;
        memcpy(mac, q.ifr_hwaddr.sa_data, 6);
        return 0;
}

static int send_probe(int fd, const uint8_t own[6], const struct vrrp_ip *target) {
        struct vrrp_arp arp = { 0 };
        uint8_t frame[VRRP_ND_FRAME];
        size_t size = VRRP_ND_PROBE;

        if (target->family == AF_INET6) {
                vrrp_nd_build_probe(own, target, frame);
        } else {
                arp.target = vrrp_ip_in(target);
                memcpy(arp.sender_mac, own, 6);
                vrrp_arp_build(&arp, frame);
                size = VRRP_ARP_FRAME;
        }
        return send(fd, frame, size, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

/* The MAC address alone does not tell, because all routers of a group share a virtual MAC. */
static bool is_from_other_card(const struct vrrp_neighbour *seen) {
        CLEANUP(vrrp_netlink_close) struct vrrp_netlink n = { 0 };
        CLEANUP(vrrp_macs_done) struct vrrp_macs own = { 0 };

        if (!vrrp_address_is_here(&seen->address) || vrrp_netlink_open(&n) < 0)
                return false;
        (void)vrrp_macs_read(&n, &own);
        return vrrp_macs_contain(&own, seen->mac);
}

static int wait_for_owner(int fd, const uint8_t own[6], const struct vrrp_ip *target, int64_t deadline_ms,
                          uint8_t mac[6]) {
        struct vrrp_neighbour seen;
        int r;

        while ((r = vrrp_wait_readable(fd, deadline_ms)) > 0) {
                while ((r = vrrp_neighbour_receive(fd, target->family, &seen)) > 0)
                        if (vrrp_ip_equal(&seen.address, target) && memcmp(seen.mac, own, 6) != 0 &&
                            !is_from_other_card(&seen)) {
                                memcpy(mac, seen.mac, 6);
                                return 1;
                        }
                if (r < 0)
                        break;
        }
        return r;
}

int vrrp_neighbour_probe(const char *interface, const struct vrrp_ip *address, unsigned timeout_ms,
                         uint8_t mac[6]) {
        unsigned ifindex = if_nametoindex(interface);
        CLEANUP(closep) int fd = -1;
        uint8_t own[6];
        int r;

        if (ifindex == 0)
                return -errno;
        if ((r = vrrp_neighbour_open(ifindex, address->family, &fd)) < 0 ||
            (r = vrrp_neighbour_watch(fd, address->family, address, 1)) < 0 ||
            (r = interface_mac(fd, interface, own)) < 0)
                return r;
        for (int i = 0; i < PROBES; i++)
                if ((r = send_probe(fd, own, address)) < 0 ||
                    (r = wait_for_owner(fd, own, address, vrrp_deadline_ms(timeout_ms / PROBES), mac)) != 0)
                        return r;
        return 0;
}
