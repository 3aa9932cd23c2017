/* Tests the pure parts of `triarch check`: the sample, the pods' states, the readings and the diagnosis. */
#include "agent/base/common/jread.h"
#include "agent/diagnostics/check/symptoms.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define METRIC    "\netcd_disk_wal_fsync_duration_seconds_"
#define ANY       UINT64_MAX
#define READ(...) ((struct check_reading){ .outcome = __VA_ARGS__ })

static struct config *config;
static struct check_survey survey;
static struct check_diagnosis diagnosis;

static int setup(void **state) {
        const struct config_flags flags = {
                .cluster = true, .node_name = "n0", .vip = "192.0.2.200/24", .advertise_address = "192.0.2.1"
        };

        (void)state;
        return config_load(NULL, &flags, &config, &(struct error){ 0 });
}

static int teardown(void **state) {
        (void)state;
        config_free(config);
        return 0;
}

/* Chooses from the nodes n0, n1 and so on, of which only the first `ready` are Ready. */
static int choose(int masters, int ready, int all, const char *names, unsigned seed) {
        CLEANUP(jread_decref) json_t *nodes = json_array();

        for (int i = 0; i < all; i++)
                json_array_append_new(
                        nodes,
                        json_pack("{s:{s:o, s:{s:s}}, s:{s:[{s:s, s:s}], s:[{s:s, s:o}], s:{s:s, s:s}}}",
                                  "metadata", "name", json_sprintf("n%d", i), "labels",
                                  i < masters ? "node-role.kubernetes.io/control-plane" : "worker", "",
                                  "status", "conditions", "type", "Ready", "status",
                                  i < ready ? "True" : "Unknown", "addresses", "type", "InternalIP",
                                  "address", json_sprintf("192.0.2.%d", i + 1), "nodeInfo", "operatingSystem",
                                  "linux", "architecture", "arm64"));
        memset(&survey, 0, sizeof survey);
        survey.config = config;
        return check_choose_nodes(&survey, nodes, names, seed, NULL);
}

static void set(enum check_kind kind, check_node_set from, check_node_set to, struct check_reading reading) {
        for (size_t n = 0; n < survey.n_nodes; n++)
                for (struct check_pod *p = survey.nodes[n].pods; p < survey.nodes[n].pods + CHECK_ROLES; p++)
                        for (size_t i = 0; i < p->n_probes; i++)
                                if (p->probes[i].kind == kind && from & CHECK_NODE(n) &&
                                    to & CHECK_NODE(p->peers[i])) {
                                        p->probes[i].reading = reading;
                                        p->state = CHECK_POD_COMPLETED;
                                }
}

static void set_paths_of(size_t node, struct check_reading reading) {
        set(CHECK_PATH, CHECK_NODE(node), ~CHECK_NODE(node), reading);
        set(CHECK_PATH, ~CHECK_NODE(node), CHECK_NODE(node), reading);
}

static void measure_healthy(void) {
        survey.service = (struct check_addresses){ { "10.96.0.7", "fd00:96::7" }, 2 };
        for (struct check_node *n = survey.nodes; n < survey.nodes + survey.n_nodes && n->ready; n++) {
                n->pods[CHECK_SERVER].state = CHECK_POD_RUNNING;
                n->pods[CHECK_SERVER].ips = (struct check_addresses){ { "10.244.0.2", "fd00::2" }, 2 };
                if (survey.policies >= CHECK_POLICIES_EXPECTED)
                        n->pods[CHECK_ISOLATED] = n->pods[CHECK_SERVER];
                n->logs = CHECK_OK;
        }
        check_plan(&survey);
        for (enum check_kind kind = 0; kind < CHECK_KINDS; kind++)
                set(kind, ANY, ANY, READ(CHECK_OK));
        set(CHECK_PATH, ANY, ANY, READ(CHECK_OK, .path = { 1450, 1450, 1450 }));
        set(CHECK_DENIED, ANY, ANY, READ(CHECK_TIMEOUT));
        set(CHECK_DNS, ANY, ANY, READ(CHECK_OK, .detail = "fd00:96::7"));
        set(CHECK_FSYNC, ANY, ANY, READ(CHECK_OK, .fsync = { 900, 4000, 0 }));
}

static void healthy(int masters, int all) {
        assert_int_equal(choose(masters, all, all, NULL, 1), 0);
        measure_healthy();
}

/* `letters` has the initial of each test's result. */
static void expect(enum check_result overall, const char *letters) {
        char found[CHECK_TESTS + 1] = "";

        assert_int_equal(check_diagnose(&survey, &diagnosis), 0);
        for (size_t i = 0; i < CHECK_TESTS; i++)
                found[i] = "pwsf"[diagnosis.tests[i].result];
        assert_string_equal(found, letters);
        assert_int_equal(diagnosis.result, overall);
}

static void expect_finding(enum check_test test, const char *start, const char *cause) {
        const struct check_finding *f = diagnosis.tests[test].findings;

        if (strncmp(f->message, start, strlen(start)) != 0 || !strstr(f->cause, cause))
                fail_msg("%s: %s", f->message, f->cause);
}

static void test_only_measured_tests_pass(void **state) {
        (void)state;
        healthy(3, 4);
        expect(CHECK_PASSED, "ppppppppps");
        for (enum check_kind kind = 0; kind < CHECK_KINDS; kind++)
                set(kind, ANY, ANY, READ(CHECK_UNTESTED));
        expect(CHECK_SKIPPED, "pssssspsss");
        healthy(0, 0);
        expect(CHECK_SKIPPED, "ssssssssss");
        healthy(1, 1);
        expect(CHECK_PASSED, "psspppppps");
        set(CHECK_PATH, ANY, ANY, READ(CHECK_TIMEOUT));
        expect(CHECK_FAILED, "pfspppppps");
}

static void test_blocked_network(void **state) {
        (void)state;
        healthy(3, 4);
        set_paths_of(2, READ(CHECK_TIMEOUT, .path = { 1450, 0, 1450 }));
        set(CHECK_DNS, CHECK_NODE(2), ANY, READ(CHECK_TIMEOUT));
        expect(CHECK_FAILED, "pfspfpppps");
        expect_finding(CHECK_TEST_NETWORK, "between n2 and n0, n1, n3: ", "UDP port 8472");
        assert_int_equal(diagnosis.tests[CHECK_TEST_NETWORK].n_findings, CHECK_FAMILIES);
        expect_finding(CHECK_TEST_DNS, "on n2: ", "Fix that first");
        for (size_t i = 0; i < 4; i++)
                set_paths_of(i, READ(CHECK_TIMEOUT, .path = { 1450, 1450, 1450 }));
        expect(CHECK_FAILED, "pfppfpppps");
        expect_finding(CHECK_TEST_NETWORK, "between n0, n1, n2, n3: pings work", "checksum offload");
}

static void test_changed_address_blames_no_firewall(void **state) {
        (void)state;
        healthy(3, 4);
        set_paths_of(3, READ(CHECK_TIMEOUT, .path = { 1450, 0, 1450 }));
        set(CHECK_TCP, ANY, CHECK_NODE(3), READ(CHECK_UNREACHABLE));
        set(CHECK_SERVICE, ANY, ANY, READ(CHECK_TIMEOUT));
        survey.nodes[3].logs = CHECK_TIMEOUT;
        survey.nodes[3].address_unused = true;
        expect(CHECK_FAILED, "psssssfpps");
        expect_finding(CHECK_TEST_LOGS, "on n3: no host has the node IP (192.0.2.4)",
                       "address has probably changed");
        for (enum check_test test = 0; test < CHECK_TESTS; test++)
                assert_int_equal(diagnosis.tests[test].n_findings, test == CHECK_TEST_LOGS);
}

static void test_mtu(void **state) {
        (void)state;
        healthy(3, 4);
        set_paths_of(3, READ(CHECK_OK, .path = { 1450, 1350, 1450 }));
        expect(CHECK_FAILED, "ppfpppppps");
        expect_finding(CHECK_TEST_MTU,
                       "between n3 and n0, n1, n2: full-size packets are lost (the pods' MTU is 1450, but "
                       "only 1350 ",
                       "MTU");
        set_paths_of(3, READ(CHECK_OK, .path = { 1450, 1350, 1350 }));
        expect(CHECK_WARNING, "ppwpppppps");
        set_paths_of(3, READ(CHECK_OK, .path = { 1450, 0, 1450 }));
        expect(CHECK_SKIPPED, "ppspppppps");
}

static void test_other_faults(void **state) {
        (void)state;
        healthy(3, 4);
        set(CHECK_TCP, ANY, CHECK_NODE(3), READ(CHECK_TIMEOUT));
        set(CHECK_DNS, CHECK_NODE(1), ANY, READ(CHECK_OK, .detail = "192.0.2.99"));
        set(CHECK_FSYNC, CHECK_NODE(2), ANY, READ(CHECK_OK, .fsync = { 900, 4000, 250000 }));
        survey.nodes[0].logs = CHECK_ERROR;
        snprintf(survey.nodes[0].logs_error, CHECK_REASON_SIZE, "tls: \033[2J");
        expect(CHECK_FAILED, "ppppfpfffs");
        expect_finding(CHECK_TEST_PORTS,
                       "on n3 from n0, n1, n2: a port is blocked (kubelet, TCP port 10250 of 192.0.2.4",
                       "firewall");
        expect_finding(CHECK_TEST_DNS, "on n1: DNS gives a wrong answer", "clusterDNS");
        expect_finding(CHECK_TEST_DISK, "on n2: etcd's disk is too slow (fsync took 250 ms", "SSD");
        expect_finding(CHECK_TEST_LOGS, "on n0: `kubectl logs` fails (tls:  [2J)", "certificate");
}

static void test_only_a_missed_service_is_worth_a_repetition(void **state) {
        (void)state;
        healthy(3, 4);
        set(CHECK_API, ANY, ANY, READ(CHECK_TIMEOUT));
        set(CHECK_DNS, ANY, ANY, READ(CHECK_TIMEOUT));
        assert_false(check_service_seems_unknown(&survey));
        set(CHECK_DNS, CHECK_NODE(1), ANY, READ(CHECK_ERROR, .repeated = { 4, 2 }));
        assert_true(check_service_seems_unknown(&survey));
        healthy(3, 4);
        set(CHECK_SERVICE, CHECK_NODE(3), ANY, READ(CHECK_TIMEOUT));
        assert_true(check_service_seems_unknown(&survey));
        set_paths_of(3, READ(CHECK_TIMEOUT));
        assert_false(check_service_seems_unknown(&survey));
}

static void test_master_without_default_route(void **state) {
        struct check_probe *p = survey.nodes[0].pods[CHECK_HOST].probes;

        (void)state;
        healthy(1, 2);
        while (p->kind != CHECK_SERVICE)
                p++;
        p->reading = READ(CHECK_UNREACHABLE);
        expect(CHECK_WARNING, "pppwppppps");
        p->reading = READ(CHECK_TIMEOUT, .repeated = { 4, 2 });
        expect(CHECK_FAILED, "pppfppppps");
        expect_finding(CHECK_TEST_SERVICE, "on n0: the host cannot connect", "checksum offload");
}

static void test_worker_without_triarch(void **state) {
        (void)state;
        healthy(3, 4);
        survey.nodes[3].pods[CHECK_SERVER].state = CHECK_POD_NO_PROGRAM;
        survey.nodes[3].pods[CHECK_CLIENT].state = CHECK_POD_ABSENT;
        set(CHECK_PATH, ~CHECK_NODE(3), CHECK_NODE(3), READ(CHECK_REFUSED, .path = { 1450, 1450, 1450 }));
        expect(CHECK_SKIPPED, "sppsssppps");
        set(CHECK_PATH, ~CHECK_NODE(3), CHECK_NODE(3), READ(CHECK_REFUSED));
        expect(CHECK_SKIPPED, "ssssssppps");
        set(CHECK_PATH, ~CHECK_NODE(3), CHECK_NODE(3), READ(CHECK_TIMEOUT));
        expect(CHECK_FAILED, "sfssssppps");
}

static void with_policies(int nodes, bool has_controller, const char *text) {
        CLEANUP(jread_decref) json_t *policies = jread_parse(text, strlen(text));

        assert_int_equal(choose(nodes < CONFIG_MAX_MEMBERS ? 3 : CONFIG_MAX_MEMBERS, nodes, nodes, NULL, 1),
                         0);
        config->network_policies = has_controller;
        check_read_policies(&survey, policies);
        config->network_policies = false;
        measure_healthy();
}

static void test_network_policies(void **state) {
        static const char deny[] = "[{\"metadata\": {\"namespace\": \"kube-system\"}, \"spec\": {}}]";
        static const char admit[] =
                "[{\"metadata\": {\"namespace\": \"kube-system\"}, \"spec\": {\"ingress\": [{}]}}]";

        (void)state;
        with_policies(4, true, deny);
        expect(CHECK_PASSED, "pppppppppp");
        set(CHECK_DENIED, CHECK_NODE(3), ANY, READ(CHECK_OK));
        expect(CHECK_FAILED, "pppppppppf");
        expect_finding(CHECK_TEST_POLICY, "on n3: a denied connection succeeds", "nft_queue");
        set(CHECK_DENIED, CHECK_NODE(3), ANY, READ(CHECK_UNTESTED)); /* an older release */
        expect(CHECK_SKIPPED, "ppppppppps");
        set(CHECK_ALLOWED, CHECK_NODE(2), ANY, READ(CHECK_TIMEOUT));
        expect(CHECK_FAILED, "pppppppppf");
        expect_finding(CHECK_TEST_POLICY, "on n2: an allowed connection fails", "hangs");

        /* A broken pod network is not enforcement. */
        with_policies(4, true, deny);
        set(CHECK_PATH, CHECK_NODE(1), CHECK_NODE(1), READ(CHECK_TIMEOUT));
        expect(CHECK_FAILED, "pfppppppps");

        /* It is only a warning if no policy depends on the controller, or if triarch has installed none. */
        for (int has_controller = 0; has_controller < 2; has_controller++) {
                with_policies(4, has_controller, has_controller ? "[]" : deny);
                set(CHECK_DENIED, ANY, ANY, READ(CHECK_OK));
                expect(CHECK_WARNING, "pppppppppw");
        }
        with_policies(4, false, "[]");
        expect(CHECK_PASSED, "ppppppppps");
        with_policies(4, true, admit);
        expect(CHECK_PASSED, "ppppppppps");
}

static void test_sample(void **state) {
        bool chosen[100] = { false };

        (void)state;
        for (unsigned seed = 0; seed < 40; seed++) {
                assert_int_equal(choose(3, 40, 100, NULL, seed), 0);
                assert_int_equal(survey.n_nodes, 3 + CHECK_WORKERS + CHECK_UNREADY_WORKERS);
                for (size_t i = 0; i < survey.n_nodes; i++)
                        chosen[strtoul(survey.nodes[i].name + 1, NULL, 10)] = true;
        }
        for (size_t i = 0; i < 40; i++)
                assert_true(chosen[i]);
        measure_healthy();
        expect(CHECK_FAILED, "fsssssspps");
        assert_non_null(strstr(diagnosis.tests[CHECK_TEST_PODS].findings->message, "60 of 100 nodes"));
        assert_int_equal(choose(3, 40, 100, "n7, n0,n7", 0), 0);
        assert_int_equal(survey.n_nodes, 4);
        assert_int_equal(choose(3, 4, 4, "n7", 0), -EINVAL);
        assert_int_equal(choose(1, 20, 20, "n1,n2,n3,n4,n5,n6,n7,n8,n9,n10,n11,n12,n13", 0), -EINVAL);

        /* More nodes have the control plane's label than a cluster can have masters. */
        assert_int_equal(choose(26, 26, 26, "n16,n17,n18,n19,n20,n21,n22,n23,n24,n25", 0), 0);
        measure_healthy();
        assert_true(survey.nodes[CONFIG_MAX_MEMBERS - 1].master);
        assert_false(survey.nodes[CONFIG_MAX_MEMBERS].master);
}

static void test_largest_message_fits(void **state) {
        (void)state;
        with_policies(100, true, "[]");
        set(CHECK_PATH, ANY, ANY,
            READ(CHECK_ERROR, .path = { 65535, 65535, 65535 }, .detail = "wrong reply"));
        for (enum check_role role = CHECK_CLIENT; role < CHECK_ROLES; role++) {
                struct check_pod *p = &survey.nodes[0].pods[role];
                CLEANUP(freep) char *text = check_readings_format(p->probes, p->n_probes);

                assert_true(strlen(text) < 4096 - 4 * CHECK_DETAIL_SIZE);
                assert_int_equal(check_readings_parse(text, p->probes, p->n_probes), 0);
                assert_int_equal(check_readings_parse(text, p->probes, 1), -EBADMSG);
                assert_int_equal(p->probes[0].reading.outcome, CHECK_UNTESTED);
        }
}

static void test_pod_states(void **state) {
        static const struct {
                const char *state, *reason, *message;
                enum check_pod_state expected;
        } cases[] = {
                { "waiting", "ContainerCreating", "", CHECK_POD_PENDING },
                { "waiting", "ErrImageNeverPull", "", CHECK_POD_NO_IMAGE },
                { "waiting", "CreateContainerError", "", CHECK_POD_NO_PROGRAM },
                { "terminated", "Error", "triarch: unknown command", CHECK_POD_NO_PROGRAM },
                { "terminated", "Completed", "[[9,0,0,0,\"\"]]", CHECK_POD_NO_PROGRAM },
                { "terminated", "Completed", "[[1,0,0,0,\"\",\"newer\"]]\n", CHECK_POD_COMPLETED },
        };
        static struct check_pod p = { .n_probes = 1 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *pod = json_pack("{s:{s:[{s:s, s:{s:{s:s, s:s}}}]}}", "status", "containerStatuses",
                                        "name", "probe", "state", cases[i].state, "reason", cases[i].reason,
                                        "message", cases[i].message);

                check_read_pod(&p, pod);
                assert_int_equal(p.state, cases[i].expected);
        }
}

static void test_advertised_address(void **state) {
        CLEANUP(jread_decref)
        json_t *pods = json_pack(
                "[{s:{s:s}, s:{s:{s:s}}}]", "spec", "nodeName", "n1", "metadata", "annotations",
                "kubeadm.kubernetes.io/kube-apiserver.advertise-address.endpoint", "[fd00::5]:8443");

        (void)state;
        healthy(3, 3);
        check_read_mirror_pods(&survey, pods);
        assert_string_equal(survey.nodes[1].master_ip, "fd00::5");
        assert_int_equal(survey.nodes[1].api_port, 8443);
        assert_string_equal(survey.nodes[1].kubelet_ip, "192.0.2.2");
}

static void test_fsync_histogram(void **state) {
        struct check_reading r =
                check_fsync_reading(METRIC "sum 1" METRIC "count 996",
                                    METRIC "bucket{le=\"0.004\"} 980" METRIC "bucket{le=\"0.008\"} 995" METRIC
                                           "bucket{le=\"+Inf\"} 1000" METRIC "sum 2" METRIC "count 1e+03");

        (void)state;
        assert_int_equal(r.fsync.p99_us, 8000);
        assert_int_equal(r.fsync.mean_us, 2000);
        assert_int_equal(r.fsync.recent_us, 250000);
        assert_int_equal(check_fsync_reading("", "404 page not found").outcome, CHECK_UNTESTED);
}

static void test_only_a_trusted_pause_image_replaces_the_default(void **state) {
        static const char preferred[] = "mirror.lan:5000/k8s/pause:3.10";
        static const struct {
                const char *name;
                bool used;
        } cases[] = {
                { "mirror.lan:5000/k8s/pause:3.9", true },
                { "registry.k8s.io/pause:3.6", true },
                { "mirror.lan:5000/team/pause:3.10", false },
                { "mirror.lan:5000/k8s/team/pause:3.10", false },
                { "registry.example/registry.k8s.io/pause:3.6", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *node = json_pack("{s:{s:[{s:[s]}]}}", "status", "images", "names", cases[i].name);

                assert_string_equal(check_pause_image(node, preferred),
                                    cases[i].used ? cases[i].name : preferred);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_measured_tests_pass),
                cmocka_unit_test(test_blocked_network),
                cmocka_unit_test(test_changed_address_blames_no_firewall),
                cmocka_unit_test(test_mtu),
                cmocka_unit_test(test_other_faults),
                cmocka_unit_test(test_only_a_missed_service_is_worth_a_repetition),
                cmocka_unit_test(test_worker_without_triarch),
                cmocka_unit_test(test_sample),
                cmocka_unit_test(test_master_without_default_route),
                cmocka_unit_test(test_largest_message_fits),
                cmocka_unit_test(test_pod_states),
                cmocka_unit_test(test_only_a_trusted_pause_image_replaces_the_default),
                cmocka_unit_test(test_network_policies),
                cmocka_unit_test(test_advertised_address),
                cmocka_unit_test(test_fsync_histogram),
        };

        return cmocka_run_group_tests(tests, setup, teardown);
}
