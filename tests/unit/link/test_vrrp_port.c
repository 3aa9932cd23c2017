/* The `ip` transport on a real kernel: two namespaces and a cable. */
#include "tests/unit/two_hosts.h"
#include "vrrp/link/neighbour.h"
#include "vrrp/link/port.h"
#include "vrrp/link/vmac.h"

#include <errno.h>
#include <linux/if_packet.h>
#include <poll.h>
#include <string.h>
#include <sys/syscall.h>

/* What a subscriber has heard. */
struct heard {
        unsigned n;
        struct vrrp_packet last;
        uint8_t msg[64];
        struct vrrp_port *drain;
};

static void hear(const struct vrrp_packet *p, void *userdata) {
        struct heard *h = userdata;

        h->n++;
        h->last = *p;
        memcpy(h->msg, p->msg, p->size);
        h->last.msg = h->msg;
        if (h->drain)
                vrrp_port_drain(h->drain, 100); /* as a router that wakes up late does: must not go round */
}

static struct vrrp_port *open_port(sd_event *loop, int host, uint8_t family, bool multicast) {
        struct vrrp_port_params p = { .interface = "eth0", .family = family, .multicast = multicast };
        struct vrrp_port *port;

        assert_true(host_enter(host));
        p.ifindex = if_nametoindex("eth0");
        assert_int_equal(vrrp_port_new(loop, &p, NULL, NULL, &port), 0);
        return port;
}

static void settle(sd_event *loop, const struct heard *h, unsigned wanted) {
        for (int i = 0; i < 500 && h->n < wanted; i++)
                sd_event_run(loop, 20000);
        assert_int_equal(h->n, wanted);
}

/* Byte 1 is the VRID; nothing else of a message matters to a port. */
static void say(struct vrrp_port *port, const char *src, const char *dst, uint8_t vrid, size_t size) {
        uint8_t msg[64] = { 0x31, vrid, 7 };
        struct vrrp_ip from = ip(src), to = ip(dst);

        assert_int_equal(vrrp_port_send(port, &from, &to, msg, size), 0);
}

struct link {
        sd_event *loop;
        struct vrrp_port *a, *b;
        struct heard at_a, at_b, other;
};

static struct link *plug(uint8_t family, bool multicast) {
        static struct link l;

        l = (struct link){ 0 };
        assert_true(sd_event_new(&l.loop) >= 0);
        l.a = open_port(l.loop, 0, family, multicast);
        l.b = open_port(l.loop, 1, family, multicast);
        assert_int_equal(vrrp_port_subscribe(l.a, 51, hear, &l.at_a), 0);
        assert_int_equal(vrrp_port_subscribe(l.b, 51, hear, &l.at_b), 0);
        assert_int_equal(vrrp_port_subscribe(l.b, 255, hear, &l.other), 0);
        assert_int_equal(vrrp_port_subscribe(l.b, 51, hear, NULL), -EEXIST);
        return &l;
}

static void unplug(struct link *l) {
        vrrp_port_free(l->a);
        vrrp_port_free(l->b);
        sd_event_unref(l->loop);
}

static void expect_packet(const struct heard *h, const char *src, const char *dst, size_t size) {
        assert_string_equal(vrrp_ip_text(&h->last.src).v, src);
        assert_string_equal(vrrp_ip_text(&h->last.dst).v, dst);
        assert_int_equal(h->last.hops, 255);
        assert_int_equal(h->last.size, size);
        assert_int_equal(h->msg[2], 7);
}

static void exchange(uint8_t family, bool multicast, const char *a, const char *b) {
        struct vrrp_ip all = vrrp_group(family);
        struct vrrp_ip_text group = vrrp_ip_text(&all);
        struct link *l = plug(family, multicast);

        say(l->a, a, multicast ? group.v : b, 51, 12);
        settle(l->loop, &l->at_b, 1);
        expect_packet(&l->at_b, a, multicast ? group.v : b, 12);
        say(l->b, b, multicast ? group.v : a, 51, 40);
        settle(l->loop, &l->at_a, 1);
        expect_packet(&l->at_a, b, multicast ? group.v : a, 40);
        assert_int_equal(l->at_b.n, 1); /* it does not hear itself */
        unplug(l);
}

static void multicast_ipv4(void **state) {
        (void)state;
        exchange(AF_INET, true, "10.9.0.1", "10.9.0.2");
}

static void multicast_ipv6(void **state) {
        (void)state;
        exchange(AF_INET6, true, "fe80::1", "fe80::2");
}

static void unicast_ipv4(void **state) {
        (void)state;
        exchange(AF_INET, false, "10.9.0.1", "10.9.0.2");
}

static void unicast_ipv6(void **state) {
        (void)state;
        exchange(AF_INET6, false, "fe80::1", "fe80::2");
}

/* Unknown VRIDs do not even wake us, and each VRID has its own subscriber. */
static void dispatch(uint8_t family, const char *a) {
        struct vrrp_ip all = vrrp_group(family);
        struct vrrp_ip_text group = vrrp_ip_text(&all);
        struct link *l = plug(family, true);

        for (unsigned vrid = 0; vrid < 256; vrid++)
                say(l->a, a, group.v, (uint8_t)vrid, 12);
        say(l->a, a, group.v, 51, 1); /* too short to have one */
        settle(l->loop, &l->other, 1);
        assert_int_equal(l->at_b.n, 1);
        assert_int_equal(vrrp_port_counters(l->b)->received, 2);
        vrrp_port_unsubscribe(l->b, 51);
        say(l->a, a, group.v, 51, 12);
        say(l->a, a, group.v, 255, 12);
        settle(l->loop, &l->other, 2);
        assert_int_equal(l->at_b.n, 1);
        assert_int_equal(vrrp_port_counters(l->b)->received, 3);
        unplug(l);
}

static void dispatch_ipv4(void **state) {
        (void)state;
        dispatch(AF_INET, "10.9.0.1");
}

static void dispatch_ipv6(void **state) {
        (void)state;
        dispatch(AF_INET6, "fe80::1");
}

/* By calls that may each take what is still wanted: one, unless the kernel delivers late. */
static void drain_until(struct link *l, unsigned wanted) {
        for (int i = 0; i < 500 && l->at_b.n < wanted; i++) {
                vrrp_port_drain(l->b, wanted - l->at_b.n);
                if (l->at_b.n < wanted)
                        poll(NULL, 0, 20);
        }
        assert_int_equal(l->at_b.n, wanted);
}

static void drain_is_bounded_and_does_not_nest(void **state) {
        struct link *l = plug(AF_INET, true);

        (void)state;
        l->at_b.drain = l->b;
        for (int i = 0; i < 40; i++)
                say(l->a, "10.9.0.1", "224.0.0.18", 51, 12);
        drain_until(l, 5);
        drain_until(l, 25);
        drain_until(l, 40);
        vrrp_port_drain(l->b, 1000);
        assert_int_equal(l->at_b.n, 40);
        unplug(l);
}

/* The group is joined again after a flap, and what the error of the flap hides is read, by the call that
 * meets the error. When the cable's other end may send again, and when that arrives, is the kernel's affair:
 * a call that came too early is made up for by the next flap. */
static void flap(void **state) {
        struct link *l = plug(AF_INET, true);

        (void)state;
        for (int i = 0; i < 20 && l->at_b.n == 0; i++) {
                assert_true(host_enter(1) && HOST_RUN("ip", "link", "set", "eth0", "down"));
                assert_true(HOST_RUN("ip", "link", "set", "eth0", "up") && host_plugged());
                assert_true(host_enter(0) && host_plugged());
                assert_true(host_enter(1));
                assert_int_equal(vrrp_port_rejoin(vrrp_port_fd(l->b), AF_INET, if_nametoindex("eth0")), 0);
                assert_true(host_enter(0));
                say(l->a, "10.9.0.1", "224.0.0.18", 51, 12);
                poll(NULL, 0, 20 * i);
                vrrp_port_drain(l->b, 10);
        }
        assert_true(l->at_b.n > 0);
        assert_true(host_enter(1));
        unplug(l);
        assert_true(HOST_RUN("ip", "address", "replace", "fe80::2/64", "dev", "eth0", "nodad") &&
                    HOST_RUN("ip", "address", "replace", "fd00:9::2/64", "dev", "eth0", "nodad"));
}

static void wrong_family_is_not_sent(void **state) {
        struct link *l = plug(AF_INET, true);
        struct vrrp_ip src = ip("fe80::1"), dst = ip("ff02::12");

        (void)state;
        assert_int_equal(vrrp_port_send(l->a, &src, &dst, "xy", 2), -EAFNOSUPPORT);
        unplug(l);
}

/* A child sends while we listen; what comes before anybody waits for it counts, too. */
static void listening(void **state) {
        struct link *l = plug(AF_INET6, true);
        struct vrrp_ip who;
        pid_t child;
        int fd = -1;

        (void)state;
        assert_true(host_enter(1));
        assert_int_equal(vrrp_port_listen("eth0", AF_INET6, 77, &fd), 0);
        assert_int_equal(vrrp_port_wait_advert(fd, 50, &who), 0);
        child = fork();
        if (child == 0) {
                for (int i = 0; i < 20; i++) {
                        say(l->a, "fe80::1", "ff02::12", 78, 12);
                        say(l->a, "fe80::1", "ff02::12", 77, 12);
                        poll(NULL, 0, 20);
                }
                _exit(0);
        }
        assert_int_equal(vrrp_port_wait_advert(fd, PATIENCE_MS, &who), 1);
        assert_string_equal(vrrp_ip_text(&who).v, "fe80::1");
        waitpid(child, NULL, 0); /* what it sent is queued now */
        memset(&who, 0, sizeof who);
        assert_int_equal(vrrp_port_wait_advert(fd, 0, &who), 1);
        assert_string_equal(vrrp_ip_text(&who).v, "fe80::1");
        close(fd);
        assert_int_equal(vrrp_port_listen("none", AF_INET, 77, &fd), -ENODEV);
        unplug(l);
}

/* As a router with a virtual MAC sends: through the macvlan, from its parent's address. */
static void sent_through_the_virtual_mac(void **state) {
        static const char *const src[] = { "10.9.0.1", "fe80::1" }, *const dst[] = { "224.0.0.18",
                                                                                     "ff02::12" };
        static const uint8_t families[] = { AF_INET, AF_INET6 };

        (void)state;
        for (size_t i = 0; i < 2; i++) {
                struct link *l = plug(families[i], true);
                struct vrrp_port_params p = { .family = families[i], .multicast = true, .send_only = true };
                struct vrrp_port *out;
                struct vrrp_vmac v;

                assert_true(host_enter(0));
                assert_int_equal(vrrp_vmac_create(if_nametoindex("eth0"), families[i], 51, &v), 0);
                (void)vrrp_vmac_ipv6(&v, true);
                p.interface = v.name;
                p.ifindex = v.ifindex;
                assert_int_equal(vrrp_port_new(l->loop, &p, NULL, NULL, &out), 0);
                say(out, src[i], dst[i], 51, 12);
                settle(l->loop, &l->at_b, 1);
                expect_packet(&l->at_b, src[i], dst[i], 12);
                vrrp_port_free(out);
                assert_int_equal(vrrp_vmac_delete(&v), 0);
                unplug(l);
        }
}

static bool is_linux_4_19;

/* Replaces the function of the C library, to refuse the options that Linux 4.20 added. */
int setsockopt(int fd, int level, int name, const void *value, socklen_t size) {
        if (is_linux_4_19 && ((level == SOL_PACKET && name == PACKET_IGNORE_OUTGOING) ||
                              (level == IPPROTO_IPV6 && name == IPV6_MULTICAST_ALL))) {
                errno = ENOPROTOOPT;
                return -1;
        }
        return (int)syscall(SYS_setsockopt, fd, level, name, value, size);
}

static int watch(int host, const struct vrrp_ip *address) {
        int fd;

        assert_true(host_enter(host));
        assert_int_equal(vrrp_neighbour_open(if_nametoindex("eth0"), address->family, &fd), 0);
        assert_int_equal(vrrp_neighbour_watch(fd, address->family, address, 1), 0);
        return fd;
}

static void only_the_other_host_receives_a_claim(const char *address) {
        struct vrrp_neighbour claim = { .address = ip(address), .mac = { 2, 0, 0, 0, 0, 9 } }, got;
        const int sender = watch(0, &claim.address), local = watch(0, &claim.address),
                  remote = watch(1, &claim.address);

        assert_int_equal(vrrp_neighbour_announce(sender, &claim, 0), 0);
        assert_int_equal(poll(&(struct pollfd){ .fd = remote, .events = POLLIN }, 1, 10000), 1);
        assert_int_equal(vrrp_neighbour_receive(remote, claim.address.family, &got), 1);
        assert_int_equal(vrrp_neighbour_receive(local, claim.address.family, &got), 0);
        close(sender);
        close(local);
        close(remote);
}

static void advertisements_on_linux_4_19(void **state) {
        is_linux_4_19 = true;
        multicast_ipv4(state);
        multicast_ipv6(state);
        is_linux_4_19 = false;
}

static void announcements_on_linux_4_19(void **state) {
        (void)state;
        is_linux_4_19 = true;
        only_the_other_host_receives_a_claim("10.9.0.100");
        only_the_other_host_receives_a_claim("fd00:9::100");
        is_linux_4_19 = false;
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(multicast_ipv4),
                cmocka_unit_test(multicast_ipv6),
                cmocka_unit_test(unicast_ipv4),
                cmocka_unit_test(unicast_ipv6),
                cmocka_unit_test(dispatch_ipv4),
                cmocka_unit_test(dispatch_ipv6),
                cmocka_unit_test(drain_is_bounded_and_does_not_nest),
                cmocka_unit_test(flap),
                cmocka_unit_test(wrong_family_is_not_sent),
                cmocka_unit_test(listening),
                cmocka_unit_test(sent_through_the_virtual_mac),
                cmocka_unit_test(advertisements_on_linux_4_19),
                cmocka_unit_test(announcements_on_linux_4_19),
        };
        int lack = two_hosts_lack();

        return lack ? lack : cmocka_run_group_tests(tests, NULL, NULL);
}
