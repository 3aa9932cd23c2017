/* Whose MAC an address has, on a real kernel: announced, watched and probed, and the virtual MAC of a group.
 */
#include "tests/unit/two_hosts.h"
#include "vrrp/link/neighbour.h"
#include "vrrp/link/vmac.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>

/* ---- neighbours ---- */

static int open_neighbour(int host, uint8_t family) {
        int fd;

        assert_true(host_enter(host));
        assert_int_equal(vrrp_neighbour_open(if_nametoindex("eth0"), family, &fd), 0);
        return fd;
}

/* From the first host: what was sent before, on either, has arrived. */
static void round_trip(void) {
        struct vrrp_ip there = ip("10.9.0.2");
        uint8_t mac[6];

        assert_int_equal(vrrp_neighbour_probe("eth0", &there, PATIENCE_MS, mac), 1);
}

static void announced_and_watched(void **state) {
        static const char *const names[][2] = { { "10.9.0.100", "10.9.0.101" }, { "fd00::64", "fd00::65" } };
        static const uint8_t families[] = { AF_INET, AF_INET6 };

        (void)state;
        for (size_t i = 0; i < 2; i++) {
                int b = open_neighbour(1, families[i]), a = open_neighbour(0, families[i]);
                struct vrrp_neighbour watched = { .address = ip(names[i][0]), .mac = { 2, 0, 0, 0, 0, 9 } },
                                      got;
                struct vrrp_neighbour other = { .address = ip(names[i][1]), .mac = { 2, 0, 0, 0, 0, 9 } };
                struct vrrp_ip list[2] = { ip(names[1 - i][0]), watched.address };

                assert_int_equal(vrrp_neighbour_announce(a, &watched, 0), 0); /* before it watches */
                round_trip();
                assert_int_equal(vrrp_neighbour_watch(b, families[i], list, 2), 0);
                assert_int_equal(
                        vrrp_neighbour_announce(a, &other, VRRP_NEIGHBOUR_ROUTER | VRRP_NEIGHBOUR_REPLY), 0);
                assert_int_equal(
                        vrrp_neighbour_announce(a, &watched, VRRP_NEIGHBOUR_ROUTER | VRRP_NEIGHBOUR_REPLY),
                        0);
                round_trip();
                assert_int_equal(vrrp_neighbour_receive(b, families[i], &got), 1);
                assert_memory_equal(&got, &watched, sizeof got);
                assert_int_equal(vrrp_neighbour_receive(b, families[i], &got), 0);
                assert_int_equal(
                        vrrp_neighbour_announce(b, &watched, VRRP_NEIGHBOUR_ROUTER | VRRP_NEIGHBOUR_REPLY),
                        0); /* our own is no news */
                round_trip();
                assert_int_equal(vrrp_neighbour_receive(b, families[i], &got), 0);
                close(a);
                close(b);
        }
}

/* More addresses than a filter can hold. */
static void watching_thousands(void **state) {
        static struct vrrp_ip list[3000];
        int b = open_neighbour(1, AF_INET), a = open_neighbour(0, AF_INET);
        struct vrrp_neighbour said = { .mac = { 2, 0, 0, 0, 0, 9 } }, got;

        (void)state;
        for (unsigned i = 0; i < 3000; i++)
                list[i] = vrrp_ip_v4((struct in_addr){ htonl(0x0a090000 + i) });
        for (size_t n = 900; n <= 3000; n += 2100) {
                assert_int_equal(vrrp_neighbour_watch(b, AF_INET, list, n), 0);
                said.address = list[n - 1];
                assert_int_equal(vrrp_neighbour_announce(a, &said, 0), 0);
                round_trip();
                assert_int_equal(vrrp_neighbour_receive(b, AF_INET, &got), 1);
                assert_memory_equal(&got, &said, sizeof got);
        }
        close(a);
        close(b);
}

static void hardware_address(int host, const char *name, uint8_t mac[6]) {
        struct ifreq q = { 0 };
        int fd;

        assert_true(host_enter(host));
        assert_true((fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) >= 0);
        memcpy(q.ifr_name, name, strlen(name));
        assert_int_equal(ioctl(fd, SIOCGIFHWADDR, &q), 0);
        memcpy(mac, q.ifr_hwaddr.sa_data, 6);
        close(fd);
}

static void probed(void **state) {
        static const char *const there[] = { "10.9.0.2", "fe80::2" };
        static const char *const nobody[] = { "10.9.0.77", "fe80::77" };
        uint8_t mac[6], wanted[6];

        (void)state;
        hardware_address(1, "eth0", wanted);
        assert_true(host_enter(0));
        for (size_t i = 0; i < 2; i++) {
                struct vrrp_ip a = ip(there[i]), b = ip(nobody[i]);

                assert_int_equal(vrrp_neighbour_probe("eth0", &a, PATIENCE_MS, mac), 1);
                assert_memory_equal(mac, wanted, sizeof mac);
                assert_int_equal(vrrp_neighbour_probe("eth0", &b, 90, mac), 0);
        }
}

static void own_card_is_not_an_owner(void **state) {
        const struct vrrp_ip own = ip("10.9.0.1");
        uint8_t mac[6];

        (void)state;
        assert_true(host_enter(0));
        assert_true(HOST_RUN("ip", "link", "add", "first", "up", "type", "veth", "peer", "name", "second"));
        assert_true(HOST_RUN("ip", "link", "set", "second", "up"));
        assert_int_equal(vrrp_neighbour_probe("first", &own, 300, mac), 0);
        assert_true(HOST_RUN("ip", "link", "delete", "first"));
}

static void forwarding(void **state) {
        (void)state;
        assert_true(host_enter(0));
        assert_false(vrrp_neighbour_forwards("eth0"));
        assert_false(vrrp_neighbour_forwards("none"));
        if (!HOST_RUN("sysctl", "-qw", "net.ipv6.conf.eth0.forwarding=1"))
                return; /* /proc/sys is read-only here */
        assert_true(vrrp_neighbour_forwards("eth0"));
        assert_true(HOST_RUN("sysctl", "-qw", "net.ipv6.conf.eth0.forwarding=0"));
}

/* ---- virtual MACs ---- */

/* The address answers with the virtual MAC and with no other. */
static void answers_by(const char *address, const uint8_t mac[6]) {
        struct vrrp_ip a = ip(address);
        uint8_t got[6];

        assert_true(host_enter(1));
        assert_int_equal(vrrp_neighbour_probe("eth0", &a, PATIENCE_MS, got), 1);
        assert_memory_equal(got, mac, sizeof got);
        assert_true(host_enter(0));
}

static int udp_socket(int host, const struct vrrp_ip *a,
                      int (*use)(int, const struct sockaddr *, socklen_t)) {
        struct sockaddr_storage at;
        socklen_t size;
        int fd;

        assert_true(host_enter(host));
        size = vrrp_ip_sockaddr(a, 4711, 0, &at);
        assert_true((fd = socket(a->family, SOCK_DGRAM | SOCK_CLOEXEC, 0)) >= 0);
        assert_int_equal(use(fd, (struct sockaddr *)&at, size), 0);
        return fd;
}

/* Packets to the address arrive, and those sent from it get back by the parent. */
static void reachable(const char *address) {
        struct vrrp_ip a = ip(address);
        int server = udp_socket(0, &a, bind), client = udp_socket(1, &a, connect);
        struct pollfd p = { .fd = server, .events = POLLIN };
        struct sockaddr_storage from;
        socklen_t size = sizeof from;
        char byte;

        assert_int_equal(send(client, "x", 1, 0), 1);
        assert_int_equal(poll(&p, 1, PATIENCE_MS), 1);
        assert_int_equal(recvfrom(server, &byte, 1, 0, (struct sockaddr *)&from, &size), 1);
        assert_int_equal(sendto(server, "y", 1, 0, (struct sockaddr *)&from, size), 1);
        p.fd = client;
        assert_int_equal(poll(&p, 1, PATIENCE_MS), 1);
        close(server);
        close(client);
        assert_true(host_enter(0));
}

static void virtual_mac(void **state) {
        static const uint8_t ipv4_mac[6] = { 0, 0, 0x5e, 0, 1, 51 }, ipv6_mac[6] = { 0, 0, 0x5e, 0, 2, 51 };
        struct vrrp_vmac v4, v6;
        unsigned parent, removed;
        uint8_t own[6];

        (void)state;
        hardware_address(0, "eth0", own);
        parent = if_nametoindex("eth0");
        assert_int_equal(vrrp_vmac_create(parent, AF_INET, 51, &v4), 0);
        assert_int_equal(vrrp_vmac_create(parent, AF_INET6, 51, &v6), 0);
        assert_memory_equal(v4.mac, ipv4_mac, 6);
        assert_memory_equal(v6.mac, ipv6_mac, 6);
        assert_true(HOST_RUN("ip", "address", "add", "10.9.0.100/32", "dev", v4.name));
        if (v6.ra_error == 0) /* else /proc/sys is read-only here */
                assert_false(HOST_RUN("ip", "address", "add", "fd00:9::64/128", "dev", v6.name, "nodad"));
        (void)vrrp_vmac_ipv6(&v6, true);
        assert_true(HOST_RUN("ip", "address", "add", "fd00:9::64/128", "dev", v6.name, "nodad"));
        answers_by("10.9.0.100", ipv4_mac);
        answers_by("fd00:9::64", ipv6_mac);
        answers_by("10.9.0.1", own);
        reachable("10.9.0.100");
        reachable("fd00:9::64");
        assert_true(host_enter(0));
        assert_int_equal(vrrp_vmac_create(parent, AF_INET, 51, &v4), 0); /* a stale one is replaced */
        assert_int_equal(vrrp_vmac_delete(&v4), 0);
        assert_int_equal(vrrp_vmac_delete(&v4), 0);
        assert_int_equal(vrrp_vmac_flush(v6.ifindex, &removed), 0);
        assert_int_equal(removed, 0);
        assert_int_equal(vrrp_vmac_flush(0, &removed), 0);
        assert_int_equal(removed, 1);
}

/* What only looks like ours is left alone. */
static void foreign_macvlans(void **state) {
        struct vrrp_vmac v;
        char name[IF_NAMESIZE];
        unsigned parent, removed;

        (void)state;
        assert_true(host_enter(0));
        parent = if_nametoindex("eth0");
        snprintf(name, sizeof name, "vmac4-52-%u", parent);
        assert_true(HOST_RUN("ip", "link", "add", name, "link", "eth0", "type", "macvlan"));
        assert_true(HOST_RUN("ip", "link", "add", "vrrp4-2-1", "link", "eth0", "address", "00:00:5e:00:01:34",
                             "type", "macvlan"));
        assert_int_equal(vrrp_vmac_flush(0, &removed), 0);
        assert_int_equal(removed, 0);
        assert_int_equal(vrrp_vmac_create(parent, AF_INET, 52, &v), -EEXIST);
        assert_true(HOST_RUN("ip", "link", "del", name) && HOST_RUN("ip", "link", "del", "vrrp4-2-1"));
        assert_int_equal(vrrp_vmac_create(4711, AF_INET, 52, &v), -ENODEV);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(announced_and_watched),
                cmocka_unit_test(watching_thousands),
                cmocka_unit_test(probed),
                cmocka_unit_test(own_card_is_not_an_owner),
                cmocka_unit_test(forwarding),
                cmocka_unit_test(virtual_mac),
                cmocka_unit_test(foreign_macvlans),
        };
        int lack = two_hosts_lack();

        return lack ? lack : cmocka_run_group_tests(tests, NULL, NULL);
}
