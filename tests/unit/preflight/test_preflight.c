#include "agent/base/common/program.h"
#include "agent/setup/preflight/checks.h"
#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

static void test_names_are_kubeadms(void **state) {
        char name[96];

        (void)state;
        preflight_path_name(name, "FileAvailable", "/etc/kubernetes/manifests/etcd.yaml");
        assert_string_equal(name, "FileAvailable--etc-kubernetes-manifests-etcd.yaml");
        preflight_path_name(name, "DirAvailable", "/var/lib/etcd");
        assert_string_equal(name, "DirAvailable--var-lib-etcd");
        preflight_path_name(name, "FileContent", "/proc/sys/net/ipv4/ip_forward");
        assert_string_equal(name, "FileContent--proc-sys-net-ipv4-ip_forward");
        preflight_path_name(name, "FileExisting", "mount");
        assert_string_equal(name, "FileExisting-mount");
}

static const struct preflight_finding findings[] = {
        { PREFLIGHT_WARNING, "Swap", "swap is on" },
        { PREFLIGHT_ERROR, "Port-6443", "port 6443 is in use" },
        { PREFLIGHT_ERROR, "CRI", "no runtime" },
};

static unsigned verdict(const char *const *ignored, size_t n, char *out, size_t size) {
        char *items[4] = { 0 };
        struct config c = { .ignore_preflight_errors = { items, n } };
        FILE *f = fmemopen(out, size, "w");
        unsigned errors;

        for (size_t i = 0; i < n; i++)
                items[i] = (char *)(uintptr_t)ignored[i];
        errors = preflight_verdict(&c, findings, ARRAY_SIZE(findings), f);
        fclose(f);
        return errors;
}

static void test_errors_and_warnings_are_told_apart(void **state) {
        char out[512];

        (void)state;
        assert_int_equal(verdict(NULL, 0, out, sizeof out), 2);
        assert_string_equal(out, "\t[WARNING Swap]: swap is on\n[preflight] Some fatal errors occurred:\n"
                                 "\t[ERROR Port-6443]: port 6443 is in use\n\t[ERROR CRI]: no runtime\n");
}

static void test_ignored_errors_are_warnings(void **state) {
        char out[512];

        (void)state;
        assert_int_equal(verdict((const char *const[]){ "port-6443" }, 1, out, sizeof out), 1);
        assert_non_null(strstr(out, "[WARNING Port-6443]"));
        assert_non_null(strstr(out, "[ERROR CRI]"));
        assert_int_equal(verdict((const char *const[]){ "cri", "PORT-6443" }, 2, out, sizeof out), 0);
        assert_null(strstr(out, "ERROR"));
        assert_int_equal(verdict((const char *const[]){ "ALL" }, 1, out, sizeof out), 0);
}

static void test_a_udp_port_in_use_is_found(void **state) {
        struct sockaddr_in sa = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        socklen_t size = sizeof sa;
        int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

        (void)state;
        assert_int_equal(bind(fd, (struct sockaddr *)&sa, sizeof sa), 0);
        assert_int_equal(getsockname(fd, (struct sockaddr *)&sa, &size), 0);
        assert_int_equal(preflight_try_datagrams(ntohs(sa.sin_port)), -EADDRINUSE);
        close(fd);
        assert_int_equal(preflight_try_datagrams(ntohs(sa.sin_port)), 0);
}

static void test_a_port_in_use_is_found(void **state) {
        struct sockaddr_in sa = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
        socklen_t len = sizeof sa;
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        (void)state;
        assert_int_equal(bind(fd, (struct sockaddr *)&sa, sizeof sa), 0);
        assert_int_equal(listen(fd, 1), 0);
        assert_int_equal(getsockname(fd, (struct sockaddr *)&sa, &len), 0);
        assert_int_equal(preflight_try_listen(ntohs(sa.sin_port), (struct in_addr){ INADDR_ANY }),
                         -EADDRINUSE);
        close(fd);
        assert_int_equal(preflight_try_listen(ntohs(sa.sin_port), (struct in_addr){ INADDR_ANY }), 0);
}

/* As etcd of an IPv6 control plane has its ports: on addresses of that family alone. */
static void test_a_port_in_use_by_ipv6_is_found(void **state) {
        static const int types[] = { SOCK_STREAM, SOCK_DGRAM };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(types); i++) {
                struct sockaddr_in6 sa = { .sin6_family = AF_INET6, .sin6_addr = IN6ADDR_LOOPBACK_INIT };
                socklen_t len = sizeof sa;
                int fd = socket(AF_INET6, types[i] | SOCK_CLOEXEC, 0);
                uint16_t port;

                if (fd < 0 || bind(fd, (struct sockaddr *)&sa, sizeof sa) < 0) {
                        close(fd);
                        skip(); /* no IPv6 here */
                }
                assert_true(types[i] == SOCK_DGRAM || listen(fd, 1) == 0);
                assert_int_equal(getsockname(fd, (struct sockaddr *)&sa, &len), 0);
                port = ntohs(sa.sin6_port);
                assert_int_equal(types[i] == SOCK_DGRAM
                                         ? preflight_try_datagrams(port)
                                         : preflight_try_listen(port, (struct in_addr){ INADDR_ANY }),
                                 -EADDRINUSE);
                close(fd);
        }
}

static struct preflight *with(const struct phase_ctx *ctx) {
        struct preflight *p = calloc(1, sizeof *p);

        p->ctx = ctx;
        return p;
}

static void test_interface_must_carry_the_network(void **state) {
        static const struct preflight_check check = {
                "VIPInterface", PREFLIGHT_BOTH, PREFLIGHT_ERROR, NULL, 0, NULL
        };
        char lo[] = "lo", none[] = "nosuch0";
        struct vip_address vip = { .prefix = 8 };
        struct vip_config group = { .addresses = &vip, .n_addresses = 1, .interface = lo };
        struct config c = { .vips = { &group, 1 } };
        struct phase_ctx ctx = { .config = &c, .root = "" };
        CLEANUP(freep) struct preflight *p = with(&ctx);

        (void)state;
        vrrp_ip_parse("127.9.9.9", &vip.ip);
        preflight_vip_interface(p, &check);
        assert_int_equal(p->n, 0);
        vrrp_ip_parse("127.0.0.1", &vip.ip); /* the address itself is no proof */
        preflight_vip_interface(p, &check);
        assert_int_equal(p->n, 1);
        vrrp_ip_parse("172.18.0.192", &vip.ip);
        vip.prefix = 22;
        preflight_vip_interface(p, &check);
        assert_int_equal(p->n, 2);
        assert_non_null(
                strstr(p->v[1].text, "no address in the network of 172.18.0.192/22 (it has 127.0.0.1)"));
        group.interface = none;
        preflight_vip_interface(p, &check);
        assert_int_equal(p->n, 3);
        assert_non_null(strstr(p->v[2].text, "interface nosuch0, which is configured for the VIP"));
}

/* localhost is a name that every machine knows, and no virtual address. */
static void test_an_endpoint_that_leads_elsewhere(void **state) {
        static const struct preflight_check check = {
                "ControlPlaneEndpoint", PREFLIGHT_INIT, PREFLIGHT_ERROR, NULL, 0, NULL
        };
        static const struct {
                const char *host, *vip;
                size_t findings;
        } t[] = {
                { "localhost", "172.18.0.192", 1 },
                { "172.18.0.192", "172.18.0.192", 0 },
                { "no-such-host.invalid", "172.18.0.192", 0 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                char host[64];
                struct vip_address vip = { .prefix = 22 };
                struct vip_config group = { .addresses = &vip, .n_addresses = 1 };
                struct config c = { .vips = { &group, 1 }, .endpoint_host = host };
                struct phase_ctx ctx = { .config = &c, .root = "" };
                CLEANUP(freep) struct preflight *p = with(&ctx);

                snprintf(host, sizeof host, "%s", t[i].host);
                vrrp_ip_parse(t[i].vip, &vip.ip);
                preflight_endpoint(p, &check);
                assert_int_equal(p->n, t[i].findings);
                if (p->n)
                        assert_non_null(strstr(p->v[0].text, "not to the VIP 172.18.0.192"));
        }
}

static void test_findings_have_a_limit(void **state) {
        CLEANUP(freep) struct preflight *p = with(NULL);

        (void)state;
        for (unsigned i = 0; i < PREFLIGHT_MAX_FINDINGS + 5; i++)
                preflight_add(p, PREFLIGHT_WARNING, "X", "%u", i);
        assert_int_equal(p->n, PREFLIGHT_MAX_FINDINGS);
}

static void test_kubelet_version(void **state) {
        static const struct {
                const char *said, *kubernetes, *why;
        } t[] = {
                { "Kubernetes v1.36.2\n", "v1.36.0", NULL },
                { "Kubernetes v1.33.13\n", "v1.36.0", NULL },
                { "Kubernetes v1.37.0\n", "v1.36.2", "is newer than the control plane" },
                { "Kubernetes v1.35.0-rc.1\n", "v1.34.1", "is newer than the control plane" },
                { "Kubernetes v1.32.13\n", "v1.36.0", "is more than three minor versions older" },
        };
        static const char *const none[] = { "", "v1.36.2", "Kubernetes v1.x", "kubelet: no such option" };
        unsigned minor;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                const char *why;

                assert_true(preflight_kubelet_minor(t[i].said, &minor));
                why = preflight_kubelet_skew(minor, t[i].kubernetes);
                if (!why != !t[i].why || (why && !strstr(why, t[i].why)))
                        fail_msg("%s with %s: %s", t[i].said, t[i].kubernetes, why);
        }
        for (size_t i = 0; i < ARRAY_SIZE(none); i++)
                assert_false(preflight_kubelet_minor(none[i], &minor));
}

static void test_cgroup_v1_by_configuration(void **state) {
        (void)state;
        assert_true(preflight_takes_cgroup_v1("kind: KubeletConfiguration\nfailCgroupV1: false\n"));
        assert_false(preflight_takes_cgroup_v1("failCgroupV1: true\n"));
        assert_false(preflight_takes_cgroup_v1("kind: KubeletConfiguration\n"));
        assert_false(preflight_takes_cgroup_v1(NULL));
}

/* One that does not end is ended; what there is no room for does not hold it up. */
static void test_output_of_a_program(void **state) {
        const char *const echo[] = { "echo", "a  b", NULL }, *const none[] = { "/no/such/program", NULL },
                          *const much[] = { "seq", "100000", NULL },
                          *const sleeps[] = { "sleep", "600", NULL };
        char out[8];

        (void)state;
        assert_int_equal(program_output(echo, 600000, out, sizeof out), 0);
        assert_string_equal(out, "a  b\n");
        assert_int_equal(program_output(much, 600000, out, sizeof out), 0);
        assert_string_equal(out, "1\n2\n3\n4");
        assert_int_equal(program_output(none, 600000, out, sizeof out), -ENOENT);
        assert_int_equal(program_output(sleeps, 10, out, sizeof out), -ETIMEDOUT);
}

/* In a network of its own no other program takes a port in between, where that is allowed. */
static void enter_network(void) {
        struct ifreq lo = { .ifr_name = "lo", .ifr_flags = IFF_UP };
        int fd;

        if (unshare(CLONE_NEWNET) < 0)
                return;
        fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &lo) < 0)
                perror("lo");
        close(fd);
}

static void test_an_old_kernel_is_named(void **state) {
        static const struct {
                const char *release;
                bool worker;
                size_t findings;
        } cases[] = {
                { "4.18.0-553.el8_10.x86_64", false, 3 },
                { "4.19.90-52.22.v2207.ky10.aarch64", true, 1 },
                { "5.6.0", true, 0 },
                { "5.10.0-33-amd64", false, 2 },
                { "5.12", false, 0 },
                { "6.1.0-37-arm64", false, 0 },
                { "unknown", false, 0 },
        };
        const struct preflight_check check = { .name = "KernelVersion", .level = PREFLIGHT_WARNING };
        struct vip_config vip = { .accept = false };
        struct config c = { .vips = { &vip, 1 },
                            .api_load_balancing = true,
                            .cni = CNI_FLANNEL,
                            .flannel_backend = FLANNEL_WIREGUARD };
        struct phase_ctx ctx = { .config = &c };
        struct preflight p = { .ctx = &ctx };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                ctx.worker = cases[i].worker;
                p.n = 0;
                preflight_kernel_release(&p, &check, cases[i].release);
                assert_int_equal(p.n, cases[i].findings);
        }
        preflight_kernel_release(&p, &check, "5.10.0");
        assert_non_null(strstr(p.v[0].text, "accept: false needs Linux 5.12 or later"));
        assert_non_null(strstr(p.v[1].text, "apiServerLoadBalancing needs Linux 5.12 or later"));
        assert_non_null(strstr(p.v[1].text, "this machine runs 5.10.0."));

        vip.accept = true;
        c = (struct config){ .vips = { &vip, 1 } };
        p.n = 0;
        preflight_kernel_release(&p, &check, "4.18.0");
        assert_int_equal(p.n, 0); /* the defaults need no newer kernel */
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names_are_kubeadms),
                cmocka_unit_test(test_errors_and_warnings_are_told_apart),
                cmocka_unit_test(test_ignored_errors_are_warnings),
                cmocka_unit_test(test_a_port_in_use_is_found),
                cmocka_unit_test(test_a_port_in_use_by_ipv6_is_found),
                cmocka_unit_test(test_a_udp_port_in_use_is_found),
                cmocka_unit_test(test_interface_must_carry_the_network),
                cmocka_unit_test(test_an_endpoint_that_leads_elsewhere),
                cmocka_unit_test(test_findings_have_a_limit),
                cmocka_unit_test(test_kubelet_version),
                cmocka_unit_test(test_cgroup_v1_by_configuration),
                cmocka_unit_test(test_an_old_kernel_is_named),
                cmocka_unit_test(test_output_of_a_program),
        };

        enter_network();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
