/* What is said of one node: its InitConfiguration, and what a JoinConfiguration changes of it. */
#include "agent/base/config/join.h"
#include "tests/unit/config_text.h"

#define PIN "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* ---- InitConfiguration ---- */

static void test_node(void **state) {
        CLEANUP(config_freep)
        struct config *c =
                parse(HAS_VIP "---\n" INIT "nodeRegistration:\n  taints: []\n  imagePullPolicy: Never\n"
                              "  imagePullSerial: false\npatches: {directory: /p}\ndryRun: true\n"
                              "bootstrapTokens: [{token: " TOKEN
                              ", ttl: 0s}, {token: ghijkl.0123456789abcdef, expires: "
                              "'2026-12-24T01:00:00+01:00', usages: [signing]}]\n"
                              "timeouts: {kubeletHealthCheck: 2m, kubernetesAPICall: 3m, etcdAPICall: 4m,\n"
                              "  tlsBootstrap: 6m, discovery: 7m, upgradeManifests: 5m0s}\n",
                      NULL);
        CLEANUP(freep) char *text = render(c, false);
        const struct bootstrap_tokens *t = &c->bootstrap_tokens;

        (void)state;
        assert_int_equal(config_taints(c, false)->n, 0);
        assert_int_equal(c->image_pull_policy, IMAGE_PULL_NEVER);
        assert_false(c->image_pull_serial);
        assert_string_equal(c->patches_dir, "/p");
        assert_true(c->dry_run);
        assert_int_equal(c->timeouts.kubelet_us, 120000000);
        assert_int_equal(c->timeouts.api_call_us, 180000000);
        assert_int_equal(c->timeouts.etcd_call_us, 240000000);
        assert_int_equal(c->timeouts.tls_bootstrap_us, 360000000);
        assert_int_equal(c->timeouts.discovery_us, 420000000);
        assert_int_equal(t->n, 2);
        assert_int_equal(t->items[0].ttl_s, 0);
        assert_int_equal(t->items[0].usages.n, 2);
        assert_string_equal(t->items[0].groups.items[0], "system:bootstrappers:kubeadm:default-node-token");
        assert_int_equal(t->items[1].expires, 1798070400);
        assert_int_equal(t->items[1].usages.n, 1);
        /* a secret, and for one run: not in the node's own file */
        assert_null(strstr(text, "0123456789abcdef"));
        assert_null(strstr(text, "dryRun"));
        expect_round_trip(c);
}

static void test_taints(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(HAS_VIP "---\n" INIT "nodeRegistration: {taints: ~}\n", NULL);
        CLEANUP(config_freep)
        struct config *d = parse(
                HAS_VIP "---\n" INIT "nodeRegistration: {taints: [{key: a.b/c, effect: NoExecute}]}\n", NULL);

        (void)state;
        assert_int_equal(config_taints(c, true)->n, 0);
        assert_string_equal(config_taints(c, false)->items[0].key, "node-role.kubernetes.io/control-plane");
        assert_string_equal(config_taints(d, true)->items[0].effect, "NoExecute");
        expect_round_trip(c);
        expect_round_trip(d);
}

static void test_wrong_node(void **state) {
        static const struct wrong t[] = {
                { INIT "nodeRegistration: {taints: [{key: 'a b', effect: NoExecute}]}\n", 3, 35,
                  "must be NAME or DOMAIN/NAME" },
                { INIT "nodeRegistration: {taints: [{key: a, effect: Never}]}\n", 3, 46,
                  "must be NoSchedule" },
                { INIT "nodeRegistration: {taints: [{effect: NoExecute}]}\n", 3, 29, "\"key\" is missing" },
                { INIT "nodeRegistration: {imagePullPolicy: Sometimes}\n", 3, 37,
                  "expected one of IfNotPresent, Always, Never" },
                { INIT "bootstrapTokens: [{token: abc}]\n", 3, 27, "6 lowercase letters or digits" },
                { VIP "---\n" INIT "bootstrapTokens: [{token: " TOKEN
                      ", ttl: 1h, expires: '2027-01-01T00:00:00Z'}]\n",
                  10, 70, "ttl and expires are mutually exclusive" },
                { VIP "---\n" INIT "bootstrapTokens: [{token: " TOKEN "}, {token: " TOKEN "}]\n", 10, 61,
                  "duplicate token ID" },
                { INIT "bootstrapTokens: [{token: " TOKEN ", expires: tomorrow}]\n", 3, 61,
                  "must be a time such as" },
                { INIT "bootstrapTokens: [{token: " TOKEN ", usages: [x]}]\n", 3, 61,
                  "signing or authentication" },
                { INIT "bootstrapTokens: [{token: " TOKEN ", groups: [admins]}]\n", 3, 61,
                  "system:bootstrappers:" },
                { VIP "---\n" INIT "bootstrapTokens: [{token: " TOKEN ", usages: [signing], groups: "
                      "['system:bootstrappers:a']}]\n",
                  10, 79, "usages includes authentication" },
                { INIT "timeouts: {discovery: 0s}\n", 3, 23, "out of range: expected 1s to 1h" },
                { INIT "patches: {directory: p}\n", 3, 22, "must be an absolute path" },
                { CLUSTER "certificateValidityPeriod: 10s\n", 3, 28, "out of range: expected 1m" },
                { VIP "---\n" CLUSTER "certificateValidityPeriod: 90000h\n", 10, 28,
                  "longer than caCertificateValidityPeriod" },
        };

        (void)state;
        EXPECT(t);
}

/* ---- JoinConfiguration ---- */

#define SAID                                                                                                 \
        "nodeRegistration: {name: n2, taints: [{key: a, effect: NoExecute}], imagePullPolicy: Always,\n"     \
        "  kubeletExtraArgs: [{name: node-labels, value: rack=b}], ignorePreflightErrors: [NumCPU]}\n"       \
        "patches: {directory: /p}\nskipPhases: [preflight]\ntimeouts: {discovery: 7m}\n"

static const char base[] =
        HAS_VIP "---\n" CLUSTER "---\n" INIT
                "nodeRegistration: {taints: [], kubeletExtraArgs: [{name: a, value: b}]}\n";

static void test_join_says_the_same(void **state) {
        const struct config_flags join = { .join = true };
        CLEANUP(freep) char *text = NULL, *as_init = NULL;
        CLEANUP(config_freep) struct config *joined = NULL, *wanted = NULL, *unchanged = NULL, *plain = NULL;

        (void)state;
        assert_true(asprintf(&text, "%s---\n" JOIN SAID, base) > 0);
        assert_true(asprintf(&as_init, "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
                                       "vip: {address: 10.0.0.9/24, interface: eth0}\n---\n" CLUSTER
                                       "---\n" INIT SAID) > 0);
        joined = parse(text, &join);
        wanted = parse(as_init, NULL);
        expect_equal(joined, wanted);
        unchanged = parse(text, NULL); /* not joining: checked, and without effect */
        plain = parse(base, NULL);
        expect_equal(unchanged, plain);
}

static void test_worker_is_no_master(void **state) {
        const struct config_flags flags = { .join = true, .worker = true, .node_name = "n1" };
        CLEANUP(config_freep) struct config *c = parse(base, &flags);
        CLEANUP(config_freep)
        struct config *d =
                parse(HAS_VIP "---\n" CLUSTER "---\n" INIT "nodeRegistration: {taints: []}\n---\n" JOIN
                              "nodeRegistration: {taints: [{key: a, effect: NoExecute}]}\n",
                      &flags);

        (void)state;
        assert_int_equal(c->kubelet_extra_args.n, 0);
        assert_int_equal(config_taints(c, true)->n, 0);
        assert_false(c->taints_given);
        assert_int_equal(config_taints(d, true)->n, 1);
}

static const char join_file[] =
        OLD "JoinConfiguration\ncaCertPath: /etc/kubernetes/pki/ca.crt\n"
            "nodeRegistration: {name: n2, kubeletExtraArgs: {v: '2'}}\n"
            "discovery: {timeout: 7m, tlsBootstrapToken: " TOKEN ", bootstrapToken: {token: " TOKEN
            ", apiServerEndpoint: '[fd00::9]:6443', caCertHashes: ['" PIN "']}}\n"
            "controlPlane: {localAPIEndpoint: {advertiseAddress: 'fd00::2', bindPort: 7443}}\n";

static void test_join_file(void **state) {
        struct config_join j;
        struct error e = { 0 };
        const struct join_config *said;

        (void)state;
        if (config_join_parse(join_file, sizeof join_file - 1, "f", &j, &e) < 0)
                fail_msg("%u:%u: %s", e.line, e.column, e.message);
        said = &j.said->join;
        assert_string_equal(said->token, TOKEN);
        assert_string_equal(said->endpoint_host, "fd00::9");
        assert_int_equal(said->endpoint_port, 6443);
        assert_string_equal(said->pins.items[0], PIN);
        assert_true(said->control_plane);
        assert_string_equal(j.said->advertise_address, "fd00::2");
        assert_int_equal(j.said->bind_port, 7443);
        assert_int_equal(j.said->timeouts.discovery_us, 420000000);
        assert_null(strstr(j.overlay, TOKEN)); /* it goes into a journal */
        assert_string_equal(j.overlay,
                            JOIN "caCertPath: /etc/kubernetes/pki/ca.crt\nnodeRegistration:\n  name: n2\n"
                                 "  kubeletExtraArgs:\n  - name: v\n    value: \"2\"\ncontrolPlane:\n"
                                 "  localAPIEndpoint:\n    advertiseAddress: fd00::2\n    bindPort: 7443\n"
                                 "timeouts:\n  discovery: 7m\n");
        config_join_done(&j);
}

static void test_join_file_for_a_worker(void **state) {
        static const char text[] = JOIN "controlPlane: ~\n";
        struct config_join j;
        struct error e = { 0 };

        (void)state;
        assert_int_equal(config_join_parse(text, sizeof text - 1, "f", &j, &e), 0);
        assert_false(j.said->join.control_plane);
        config_join_done(&j);
}

static void test_wrong_join_files(void **state) {
        static const struct wrong t[] = {
                { JOIN "---\n" CLUSTER, 5, 7,
                  "join does not accept a document of kind ClusterConfiguration" },
                { HAS_VIP, 2, 7, "join does not accept a document of kind AgentConfiguration" },
                { "# nothing\n", 0, 0, "the file contains no YAML document" },
                { JOIN "discovery: {bootstrapToken: {caCertHashes: ['sha256:ab']}}\n", 3, 45,
                  "64 hexadecimal digits" },
                { JOIN "discovery: {bootstrapToken: {apiServerEndpoint: 'fd00::9]:1'}}\n", 3, 49,
                  "must be HOST" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(t); i++) {
                struct config_join j;
                struct error e = { 0 };

                assert_int_equal(config_join_parse(t[i].text, strlen(t[i].text), "f", &j, &e), -EINVAL);
                assert_null(j.said);
                if (e.line != t[i].line || e.column != t[i].column || !strstr(e.message, t[i].message))
                        fail_msg("%u:%u: %s, expected %u:%u: %s", e.line, e.column, e.message, t[i].line,
                                 t[i].column, t[i].message);
        }
}

/* What validate and migrate take: a JoinConfiguration alone, and a cluster whose address a flag will give. */
static void test_less_than_a_cluster(void **state) {
        const struct config_flags flags = { .join_alone = true, .any_address = true };
        CLEANUP(config_freep) struct config *c = parse(join_file, &flags), *d = parse(CLUSTER, &flags);

        (void)state;
        assert_false(c->cluster);
        assert_null(d->endpoint_host);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_node),
                cmocka_unit_test(test_taints),
                cmocka_unit_test(test_wrong_node),
                cmocka_unit_test(test_join_says_the_same),
                cmocka_unit_test(test_worker_is_no_master),
                cmocka_unit_test(test_join_file),
                cmocka_unit_test(test_join_file_for_a_worker),
                cmocka_unit_test(test_wrong_join_files),
                cmocka_unit_test(test_less_than_a_cluster),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
