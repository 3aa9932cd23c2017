/* What all nodes share: documents that are taken as they are, networks, an etcd elsewhere, where images and
 * time come from. */
#include "tests/unit/config_text.h"

/* ---- documents that are taken as they are ---- */

#define KUBELET "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
#define PROXY   "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"

static void test_passed_through(void **state) {
        CLEANUP(config_freep)
        struct config *c =
                parse(HAS_VIP "---\n" CLUSTER "---\n" KUBELET
                              "maxPods: 50   # many\nx: [a, 'yes', ~, 1.5, {b: '007'}]\n---\n" PROXY
                              "mode: nftables\n",
                      NULL);
        CLEANUP(freep) char *shared = render(c, true);
        CLEANUP(config_freep) struct config *d = parse(shared, &(struct config_flags){ .node_name = "n2" });

        (void)state;
        assert_string_equal(c->kubelet_config_text,
                            KUBELET "maxPods: 50\nx:\n- a\n- \"yes\"\n- ~\n- 1.5\n- b: \"007\"\n");
        assert_string_equal(c->kube_proxy_config_text, PROXY "mode: nftables\n");
        expect_text(d->kubelet_config_text, c->kubelet_config_text);
        expect_text(d->kube_proxy_config_text, c->kube_proxy_config_text);
        expect_round_trip(c);
}

/* ---- networks ---- */

static void test_two_families(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "---\n" CLUSTER "networking: {serviceSubnet: "
                                         "'10.96.0.0/16,fd00:96::/112', podSubnet: "
                                         "'10.244.0.0/16,fd00:244::/56'}\n",
                                 NULL);
        CLEANUP(config_freep)
        struct config *d = parse(
                AGENT "vip: {address: 'fd00::9/64', interface: eth0}\n---\n" CLUSTER
                      "networking: {serviceSubnet: 'fd00:96::/112', podSubnet: 'fd00:244::/56'}\n---\n" INIT
                      "localAPIEndpoint: {advertiseAddress: 'fd00::1'}\n",
                NULL);
        char text[CONFIG_HOST_PORT_SIZE];

        (void)state;
        assert_string_equal(c->service_subnet, "10.96.0.0/16,fd00:96::/112");
        assert_string_equal(c->service_ip, "10.96.0.1");
        assert_string_equal(d->service_ip, "fd00:96::1");
        assert_string_equal(d->cluster_dns, "fd00:96::a");
        assert_string_equal(d->endpoint_host, "fd00::9");
        assert_string_equal(d->health.api_server.endpoint, "https://[fd00::1]:6443/livez?exclude=etcd");
        /* where the rendered etcd has its metrics */
        assert_string_equal(c->health.etcd.endpoint, "http://127.0.0.1:2381");
        assert_string_equal(d->health.etcd.endpoint, "http://[::1]:2381");
        assert_string_equal(config_host_port(d->endpoint_host, 6443, text), "[fd00::9]:6443");
        expect_round_trip(c);
        expect_round_trip(d);
}

static void test_wrong_networks(void **state) {
        static const struct wrong t[] = {
                { CLUSTER "networking: {serviceSubnet: '10.96.0.0/12,10.112.0.0/12'}\n", 3, 29,
                  "one IPv4 and one IPv6 network" },
                { CLUSTER "networking: {serviceSubnet: '10.96.0.0/12,fd00::/112,fd01::/112'}\n", 3, 29,
                  "must be a network such as" },
                { CLUSTER "networking: {serviceSubnet: '10.96.0.0/12,fd00::/64'}\n", 3, 29,
                  "the IPv6 network must have a prefix length from 108 to 124" },
                { CLUSTER "networking: {podSubnet: 'fd00:244::/40'}\n", 3, 25,
                  "the IPv6 network must have a prefix length from 48 to 64" },
                { CLUSTER "networking: {podSubnet: 10.244.0.0/16}\ncontrollerManager:\n  extraArgs:\n"
                          "  - {name: node-cidr-mask-size-ipv4, value: '15'}\n",
                  3, 25, "prefix length from 1 to 15 (each node gets a /15 of it)" },
                { CLUSTER "networking: {serviceSubnet: 'ff00::/112'}\n", 3, 29,
                  "not be a loopback, multicast or reserved network" },
                { CLUSTER "networking: {serviceSubnet: 'fd00:96::/112'}\n", 3, 29,
                  "podSubnet is missing: flannel needs" },
                { VIP "---\n" CLUSTER "networking: {serviceSubnet: 'fd00:96::/112,10.96.0.0/12', podSubnet: "
                      "'10.244.0.0/16'}\n",
                  10, 29,
                  "has a different address family than the VIP 10.0.0.9. Put the IPv4 network first" },
                { VIP "---\n" CLUSTER "networking: {podSubnet: 'fd00:244::/56'}\n", 10, 25,
                  "networking.podSubnet: fd00:244::/56 has no IPv4 network" },
                { VIP "---\n" CLUSTER "networking: {serviceSubnet: '10.96.0.0/12,fd00:96::/112', podSubnet: "
                      "'10.100.0.0/16,fd00:244::/64'}\n",
                  10, 70, "overlap" },
        };

        (void)state;
        EXPECT(t);
}

/* ---- etcd elsewhere ---- */

#define EXTERNAL                                                                                             \
        CLUSTER "etcd:\n  external:\n    endpoints: ['https://10.0.0.60:2379', 'https://e.example:2379']\n"

static void test_external_etcd(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "---\n" EXTERNAL "    caFile: /ca\n    certFile: ''\n", NULL);
        CLEANUP(config_freep)
        struct config *d = parse(HAS_VIP "health: {etcd: {endpoint: 'http://10.0.0.60:2381'}}\n---\n" EXTERNAL
                                         "    httpEndpoints: ['https://10.0.0.60:2379']\n",
                                 NULL);

        (void)state;
        assert_int_equal(c->etcd_external.endpoints.n, 2);
        expect_strings(&c->etcd_external.http_endpoints, &c->etcd_external.endpoints);
        assert_null(c->etcd_external.cert_file);
        assert_false(c->health.etcd.enabled); /* it does not run here */
        assert_true(d->health.etcd.enabled);
        assert_int_equal(d->etcd_external.http_endpoints.n, 1);
        expect_round_trip(c);
        expect_round_trip(d);
}

static void test_wrong_external_etcd(void **state) {
        static const struct wrong t[] = {
                { VIP "---\n" EXTERNAL "  local: {dataDir: /d}\n", 12, 5,
                  "local and external are mutually exclusive" },
                { VIP "---\n" EXTERNAL "    httpEndpoints: ['http://10.0.0.60:2381']\n", 13, 20,
                  "not listed in endpoints" },
                { VIP "---\n" CLUSTER "etcd: {external: {caFile: /ca}}\n", 10, 18,
                  "\"endpoints\" is missing" },
                { VIP "---\n" EXTERNAL "    certFile: /c\n    caFile: /ca\n", 13, 15,
                  "must be set together" },
                { VIP "---\n" EXTERNAL "    certFile: /c\n    keyFile: /k\n", 13, 15, "require caFile" },
                { VIP "---\n" CLUSTER "etcd: {external: {endpoints: ['http://e:2379'], caFile: /ca}}\n", 10,
                  30, "must begin with https://" },
                { VIP "---\n" CLUSTER "etcd: {external: {endpoints: ['https://e']}}\n", 10, 31,
                  "must be https://HOST:PORT" },
        };

        (void)state;
        EXPECT(t);
}

/* ---- where images and time come from ---- */

static void test_sources(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(
                HAS_VIP
                "timeSync: {servers: [ntp.example, 'fd00::5']}\ncni: none\napiServerLoadBalancing: true\n"
                "registryMirrors: {registry.k8s.io: ['https://m:5000/v2/k8s', 'http://10.0.0.3'], '*': []}\n"
                "registries: {'m:5000': {caFile: /ca, username: u, passwordFile: /pw}}\n---\n" CLUSTER,
                NULL);
        CLEANUP(freep) char *shared = render(c, true);
        CLEANUP(config_freep) struct config *d = parse(shared, &(struct config_flags){ .node_name = "n2" });

        (void)state;
        assert_int_equal(c->time_servers.n, 2);
        assert_int_equal(c->cni, CNI_NONE);
        assert_null(c->pod_subnet);
        assert_true(c->api_load_balancing);
        assert_int_equal(c->registry_mirrors.n, 2);
        assert_string_equal(c->registry_mirrors.items[0].registry, "*");
        assert_string_equal(c->registry_mirrors.items[1].mirrors.items[0], "https://m:5000/v2/k8s");
        assert_string_equal(c->registries.items[0].host, "m:5000");
        assert_string_equal(c->registries.items[0].password_file, "/pw");
        expect_registries(c, d);
}

/* A registry on each node itself: 127.0.0.0/8, ::1 or localhost, as mirror and with credentials. */
static void test_sources_on_loopback(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "registryMirrors: {registry.k8s.io: ['http://127.0.0.1:5000', "
                                         "'https://localhost:5000/v2/k8s', 'http://[::1]:5000', "
                                         "'http://127.8.9.10'], 'localhost:5001': []}\n"
                                         "registries: {'127.0.0.1:5000': {username: u, passwordFile: /pw}}\n"
                                         "---\n" CLUSTER,
                                 NULL);

        (void)state;
        assert_int_equal(c->registry_mirrors.n, 2);
        assert_string_equal(c->registry_mirrors.items[0].registry, "localhost:5001");
        assert_int_equal(c->registry_mirrors.items[1].mirrors.n, 4);
        assert_string_equal(c->registry_mirrors.items[1].mirrors.items[2], "http://[::1]:5000");
}

static void test_wrong_sources(void **state) {
        static const struct wrong t[] = {
                { VIP "registryMirrors: {a: [ftp://b]}\n---\n" CLUSTER, 7, 23,
                  "must be https://HOST[:PORT][/PATH]" },
                { VIP "registryMirrors: {a: ['https://b/?x']}\n---\n" CLUSTER, 7, 23,
                  "must be https://HOST" },
                { VIP "registryMirrors: {a: ['https://0.0.0.0:5000']}\n---\n" CLUSTER, 7, 23,
                  "must be https://HOST" },
                { VIP "registryMirrors: {a: ['https://224.0.0.1:5000']}\n---\n" CLUSTER, 7, 23,
                  "must be https://HOST" },
                { VIP "registryMirrors: {a: ['https://[::]:5000']}\n---\n" CLUSTER, 7, 23,
                  "must be https://HOST" },
                { VIP "registryMirrors: {a: 'https://b'}\n---\n" CLUSTER, 7, 22,
                  "must be a list of strings" },
                { VIP "registryMirrors: {'a/b': []}\n---\n" CLUSTER, 7, 19,
                  "must be the HOST or HOST:PORT of a registry" },
                { VIP "registries: {a: {username: u}}\n---\n" CLUSTER, 7, 28,
                  "username and passwordFile must be set together" },
                { VIP "registries: {a: {pasword: u}}\n---\n" CLUSTER, 7, 18,
                  "registries[\"a\"]: unknown key" },
                { VIP "timeSync: {servers: ['a b']}\n---\n" CLUSTER, 7, 22, "NTP server" },
                { VIP "cni: calico\n---\n" CLUSTER, 7, 6, "expected one of flannel, none" },
                { AGENT
                  "vip: {address: 10.0.0.9/24, transport: ip}\napiServerLoadBalancing: true\n---\n" CLUSTER,
                  5, 25, "apiServerLoadBalancing: requires vip.transport: sealed" },
                { AGENT "apiServerLoadBalancing: true\n---\n" CLUSTER "controlPlaneEndpoint: lb.example\n", 4,
                  25, "requires a VIP" },
        };

        (void)state;
        EXPECT(t);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_passed_through),      cmocka_unit_test(test_two_families),
                cmocka_unit_test(test_wrong_networks),      cmocka_unit_test(test_external_etcd),
                cmocka_unit_test(test_wrong_external_etcd), cmocka_unit_test(test_sources),
                cmocka_unit_test(test_sources_on_loopback), cmocka_unit_test(test_wrong_sources),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
