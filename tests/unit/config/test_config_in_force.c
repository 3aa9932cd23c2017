/* Arguments that go against what everything else is made from: refused by name, or followed. */
#include "agent/base/config/fields.h"
#include "tests/unit/config_wrong.h"

#define AT "nodeRegistration: {name: n1}\nlocalAPIEndpoint: {advertiseAddress: 172.18.0.154}\n"
#define BASE                                                                                                 \
        INIT AT "---\napiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"                          \
                "vip: {address: 172.18.0.192/22}\n---\n" CLUSTER

static int read_cluster(const char *text, bool judge, struct config **ret, struct error *e) {
        const struct config_flags flags = { .judge = judge };

        return config_parse(text, strlen(text), "f.yaml", &flags, ret, e);
}

static void test_contradictions(void **state) {
        static const struct {
                const char *text, *message;
        } t[] = {
                { "apiServer: {extraArgs: [{name: secure-port, value: '8443'}]}\n",
                  "apiServer.extraArgs: secure-port is 8443, but kubeconfigs, probes and the agent use "
                  "localAPIEndpoint.bindPort" },
                { "apiServer: {extraArgs: [{name: advertise-address, value: 10.0.0.1}]}\n",
                  "advertise-address is 10.0.0.1" },
                { "apiServer: {extraArgs: [{name: bind-address, value: 172.18.0.154}]}\n",
                  "must also listen on the VIP" },
                { "apiServer: {extraArgs: [{name: anonymous-auth, value: 'false'}]}\n", "probes" },
                { "apiServer: {extraArgs: [{name: service-cluster-ip-range, value: 10.97.0.0/16}]}\n",
                  "networking.serviceSubnet" },
                { "controllerManager: {extraArgs: [{name: cluster-cidr, value: 10.97.0.0/16}]}\n",
                  "networking.podSubnet" },
                { "controllerManager: {extraArgs: [{name: allocate-node-cidrs, value: 'false'}]}\n",
                  "flannel needs the pod CIDR that is allocated to each node" },
                { "scheduler: {extraArgs: [{name: secure-port, value: '10258'}]}\n", "port 10259" },
                { "etcd: {local: {extraArgs: [{name: name, value: other}]}}\n",
                  "etcd.local.extraArgs: name is other" },
                { "etcd: {local: {extraArgs: [{name: data-dir, value: /data}]}}\n", "etcd.local.dataDir" },
                { "etcd: {local: {extraArgs: [{name: listen-client-urls, value: "
                  "'https://172.18.0.154:2379'}]}}\n",
                  "port 2379 on the loopback" },
                { "etcd: {local: {extraArgs: [{name: listen-peer-urls, value: 'https://127.0.0.1:2380'}]}}\n",
                  "port 2380 on the node IP" },
                { "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: "
                  "'https://0.0.0.0:2381'}]}}\n",
                  "over plain HTTP" },
                { "scheduler: {extraArgs: [{name: v, value: \xe2\x80\x9c"
                  "5\xe2\x80\x9d}]}\n",
                  "contains an invalid character (\"\xe2\x80\x9c\" (U+201C)" },
                { "etcd: {local: {extraArgs: [{name: force-new-cluster, value: 'true'}]}}\n",
                  "remove all other etcd members" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *runs = NULL;
                struct config *c = NULL;
                struct error e = { 0 };
                char text[1024];

                snprintf(text, sizeof text, BASE "%s", t[i].text);
                assert_int_equal(read_cluster(text, true, &c, &e), -EINVAL);
                if (!strstr(e.message, t[i].message))
                        fail_msg("%s, expected %s", e.message, t[i].message);
                assert_int_equal(e.line, 12);                 /* that of the value */
                if (read_cluster(text, false, &runs, &e) < 0) /* a cluster that runs is no new one */
                        fail_msg("%s", e.message);
        }
}

static void test_what_fits(void **state) {
        static const char *const t[] = {
                "apiServer: {extraArgs: [{name: secure-port, value: '6443'}, {name: bind-address, value: "
                "'::'}]}\n",
                "apiServer: {extraArgs: [{name: secure-port, value: '8443'}, {name: secure-port, value: "
                "'6443'}]}\n",
                "apiServer: {extraArgs: [{name: service-cluster-ip-range, value: 10.96.0.0/12}]}\n",
                "etcd: {local: {extraArgs: [{name: listen-client-urls, value: 'https://0.0.0.0:2379'}]}}\n",
                "etcd: {local: {extraArgs: [{name: listen-client-urls, value: "
                "'https://127.0.0.1:2379,https://172.18.0.154:2379'}]}}\n",
                "controllerManager: {extraArgs: [{name: cluster-cidr, value: 10.244.0.0/16}]}\n",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *c = NULL;
                struct error e = { 0 };
                char text[1024];

                snprintf(text, sizeof text, BASE "%s", t[i]);
                if (read_cluster(text, true, &c, &e) < 0)
                        fail_msg("%s: %s", t[i], e.message);
        }
}

/* The agent asks where these make etcd and the kubelet answer. */
static void test_the_agent_follows(void **state) {
        static const struct {
                const char *text, *etcd, *kubelet;
        } t[] = {
                { "", "http://127.0.0.1:2381", "http://127.0.0.1:10248/healthz" },
                { "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: "
                  "'http://172.18.0.154:2381'}]}}\n",
                  "http://172.18.0.154:2381", "http://127.0.0.1:10248/healthz" },
                { "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: "
                  "'http://0.0.0.0:12381'}]}}\n",
                  "http://127.0.0.1:12381", "http://127.0.0.1:10248/healthz" },
                { "etcd: {local: {extraArgs: [{name: listen-metrics-urls, value: "
                  "'https://172.18.0.154:2381,http://127.0.0.1:2382'}]}}\n",
                  "http://127.0.0.1:2382", "http://127.0.0.1:10248/healthz" },
                { "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nhealthzPort: "
                  "10348\n",
                  "http://127.0.0.1:2381", "http://127.0.0.1:10348/healthz" },
                { "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
                  "healthzBindAddress: 172.18.0.154\n",
                  "http://127.0.0.1:2381", "http://172.18.0.154:10248/healthz" },
                { "---\napiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\nhealthzPort: "
                  "0\n",
                  "http://127.0.0.1:2381", NULL },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                CLEANUP(config_freep) struct config *c = NULL;
                struct error e = { 0 };
                char text[1024];

                snprintf(text, sizeof text, BASE "%s", t[i].text);
                if (read_cluster(text, true, &c, &e) < 0)
                        fail_msg("%s: %s", t[i].text, e.message);
                assert_string_equal(c->health.etcd.endpoint, t[i].etcd);
                assert_int_equal(c->health.kubelet.enabled, t[i].kubelet != NULL);
                if (t[i].kubelet)
                        assert_string_equal(c->health.kubelet.endpoint, t[i].kubelet);
                /* The checks of a running agent hold these texts. */
                const char *etcd = c->health.etcd.endpoint, *kubelet = c->health.kubelet.endpoint;
                assert_int_equal(config_derive_local(c), 0);
                assert_ptr_equal(c->health.etcd.endpoint, etcd);
                assert_ptr_equal(c->health.kubelet.endpoint, kubelet);
        }
}

/* Of a machine that joins no second cluster is made. */
static void test_a_joiners_file(void **state) {
        static const struct wrong t[] = {
                { JOIN "nodeRegistration: {name: n2}\n", 2, 7, "is only for `triarch join --config`" },
        };

        (void)state;
        EXPECT(t);
}

static void test_the_kubernetes_service_needs_a_vip_that_resets_connections(void **state) {
        static const struct {
                const char *agent, *cluster, *message;
        } t[] = {
                { "", "controlPlaneEndpoint: api.example.org", "requires a VIP" },
                { "vip: {address: 10.0.0.9/24, transport: ip}", "", "requires a VIP with" },
                { "vip: {address: 10.0.0.9/24}\napiServerLoadBalancing: true", "", "cannot be combined" },
                { "vip: {address: 10.0.0.9/24}",
                  "apiServer: {extraArgs: [{name: endpoint-reconciler-type, value: lease}]}",
                  "triarch writes the endpoints itself" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                struct config *c = NULL;
                struct error e = { 0 };
                char text[1024];

                snprintf(text, sizeof text, AGENT "kubernetesServiceOnVIP: true\n%s\n---\n" CLUSTER "%s\n",
                         t[i].agent, t[i].cluster);
                assert_int_equal(read_cluster(text, true, &c, &e), -EINVAL);
                if (!strstr(e.message, t[i].message) || !e.line)
                        fail_msg("%s, expected %s with a line", e.message, t[i].message);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_contradictions),
                cmocka_unit_test(test_what_fits),
                cmocka_unit_test(test_the_agent_follows),
                cmocka_unit_test(test_a_joiners_file),
                cmocka_unit_test(test_the_kubernetes_service_needs_a_vip_that_resets_connections),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
