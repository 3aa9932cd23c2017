/* Which pods a cluster shutdown stops, when the cluster resumes, and when the clock is advanced at boot. */
#include "agent/base/clients/clock_trust.h"
#include "agent/base/clients/kube_filter.h"
#include "agent/base/common/jread.h"
#include "agent/lifecycle/shutdown/order.h"
#include "agent/lifecycle/shutdown/providers.h"
#include "agent/lifecycle/shutdown/resume.h"
#include "agent/machine/host/clock_floor.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Adds a Pod with only the fields that the command requests. */
static struct shutdown_pod *add(struct shutdown_pods *pods, const json_t *object,
                                struct shutdown_providers *p) {
        struct kube_filter filter = kube_filter_begin(SHUTDOWN_POD_FIELDS(SHUTDOWN_VOLUME_FIELDS));
        char text[1024], kept[sizeof text];
        const size_t size = json_dumpb(object, text, sizeof text, 0);
        CLEANUP(jread_decref)
        json_t *filtered = jread_parse(kept, kube_filter_feed(&filter, text, size, kept, 0));
        struct shutdown_pod *pod = shutdown_pods_add(pods, filtered, p->webhooks);

        assert_non_null(pod);
        assert_int_equal(shutdown_providers_inspect(p, pod, filtered), 0);
        return pod;
}

static json_t *make_pod(const char *owner, int priority, const char *phase, const char *tolerated) {
        return json_pack("{s:{s:s, s:[{s:s, s:b}]}, s:{s:s, s:i, s:[{s:s, s:s}]}, s:{s:s}}", "metadata",
                         "uid", owner, "ownerReferences", "kind", owner, "controller",
                         strcmp(owner, "ConfigMap") != 0, "spec", "nodeName", "a", "priority", priority,
                         "tolerations", "key", tolerated, "operator", "Exists", "status", "phase", phase);
}

static void test_only_applications_that_return_are_stopped(void **state) {
        static const struct {
                const char *owner, *phase, *tolerated;
                int priority;
                enum shutdown_role role;
        } cases[] = {
                { "ReplicaSet", "Running", "x", 0, SHUTDOWN_POD_APPLICATION },
                { "StatefulSet", "Pending", "x", 1000000000, SHUTDOWN_POD_APPLICATION },
                { "DaemonSet", "Running", "node.kubernetes.io/unschedulable", 0, SHUTDOWN_POD_APPLICATION },
                { "DaemonSet", "Running", "", 0, SHUTDOWN_POD_TOLERANT },
                { "ReplicaSet", "Running", SHUTDOWN_TAINT, 0, SHUTDOWN_POD_TOLERANT },
                { "ReplicaSet", "Running", "x", 2000000000, SHUTDOWN_POD_SYSTEM },
                { "Node", "Running", "x", 0, SHUTDOWN_POD_SYSTEM },
                { "ConfigMap", "Running", "x", 0, SHUTDOWN_POD_BARE },
                { "Job", "Succeeded", "x", 0, SHUTDOWN_POD_IDLE },
                { "Policy", "Running", "x", 0, SHUTDOWN_POD_WEBHOOK },
        };
        CLEANUP(shutdown_providers_done)
        struct shutdown_providers p = { .webhooks = json_pack("{s:b}", "Policy", true) };
        CLEANUP(shutdown_pods_done) struct shutdown_pods pods = { 0 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *pod = make_pod(cases[i].owner, cases[i].priority, cases[i].phase, cases[i].tolerated);

                assert_int_equal(add(&pods, pod, &p)->role, cases[i].role);
        }
}

static int64_t rank_of(const char *owner, int priority) {
        CLEANUP(jread_decref) json_t *pod = make_pod(owner, priority, "Running", "x");
        CLEANUP(shutdown_pods_done) struct shutdown_pods pods = { 0 };

        return add(&pods, pod, &(struct shutdown_providers){ 0 })->rank;
}

static void test_pods_stop_by_priority_and_daemon_sets_last(void **state) {
        (void)state;
        assert_true(rank_of("DaemonSet", INT32_MIN) < rank_of("Job", 0));
        assert_true(rank_of("Job", 0) < rank_of("DaemonSet", 0));
        assert_true(rank_of("DaemonSet", 0) < rank_of("Job", 1));
}

/* Returns x if the pod stops now, w if it waits, e if it is exempt with a reason, and a dot if it is idle. */
static char decision(const struct shutdown_pod *pod) {
        if (pod->exemption)
                return *pod->exemption ? 'e' : '.';
        return pod->waits ? 'w' : 'x';
}

static void test_an_ordered_set_loses_only_a_pod_that_will_be_replaced(void **state) {
        static const char *const names[] = { "a-1-9", "a-1-10", "a-1-11" };
        static const struct {
                const char *pods; /* ready, unready, terminating, completed, pending, or missing */
                const char *policy, *decisions;
                bool patient;
        } cases[] = {
                { "rrr", "Parallel", "xxx", true },      { "rrr", "OrderedReady", "wwx", true },
                { "rrt", "OrderedReady", "wwx", false }, { "rrc", "OrderedReady", "ww.", false },
                { "rrm", "OrderedReady", "ww", true },   { "rrm", "OrderedReady", "ee", false },
                { "rrp", "OrderedReady", "wx.", true },  { "upp", "OrderedReady", "x..", true },
                { "ump", "OrderedReady", "e.", true },   { "urr", "OrderedReady", "eee", true },
                { "rru", "OrderedReady", "eee", true },  { "prr", "OrderedReady", ".ee", true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_t *set = json_pack("{s:{s:s}, s:{s:i, s:s, s:{s:i}}}", "metadata", "uid", "u", "spec",
                                        "replicas", 3, "podManagementPolicy", cases[i].policy, "ordinals",
                                        "start", 9);
                struct shutdown_pod v[3];
                char decisions[4] = "";
                size_t n = 0;

                for (size_t j = 0; j < 3; j++) {
                        const char c = cases[i].pods[j];
                        const bool idle = c == 'p' || c == 'c';

                        if (c != 'm')
                                v[n++] = (struct shutdown_pod){ .controller_uid = "u",
                                                                .ref.namespace = "",
                                                                .ref.name = names[j],
                                                                .node = c == 'p' ? "" : "a",
                                                                .role = idle ? SHUTDOWN_POD_IDLE
                                                                             : SHUTDOWN_POD_APPLICATION,
                                                                .ready = c == 'r',
                                                                .terminating = c == 't' || c == 'c',
                                                                .exemption = idle ? "" : NULL };
                }
                shutdown_order_set((struct shutdown_pods){ .v = v, .n = n }, set, cases[i].patient);
                json_decref(set);
                for (size_t j = 0; j < n; j++)
                        decisions[j] = decision(&v[j]);
                assert_string_equal(decisions, cases[i].decisions);
        }
}

static void test_a_pod_of_another_namespace_is_not_a_member(void **state) {
        CLEANUP(jread_decref)
        json_t *set = json_pack("{s:{s:s, s:s}, s:{s:i}}", "metadata", "namespace", "shop", "uid", "u",
                                "spec", "replicas", 2);
        struct shutdown_pod v[] = {
                { .controller_uid = "u", .ref = { .namespace = "other", .name = "a-1" }, .node = "a" },
                { .controller_uid = "u",
                  .ref = { .namespace = "shop", .name = "a-0" },
                  .node = "a",
                  .ready = true },
                { .controller_uid = "u",
                  .ref = { .namespace = "shop", .name = "a-1" },
                  .node = "a",
                  .ready = true },
        };

        (void)state;
        shutdown_order_set((struct shutdown_pods){ .v = v, .n = ARRAY_SIZE(v) }, set, true);
        assert_int_equal(decision(&v[2]), 'x');
}

static json_t *make_client(const char *claim) {
        return json_pack("{s:{s:s}, s:{s:[{s:{s:s}}]}}", "metadata", "namespace", "a", "spec", "volumes",
                         "persistentVolumeClaim", "claimName", claim);
}

/* Returns the decision about a pod beside a client of rank 0. */
static char beside_client(const json_t *client, const char *exemption, const json_t *pod, int64_t rank) {
        CLEANUP(shutdown_providers_done)
        struct shutdown_providers p = { .local_claims = json_pack("{s:b}", "a/local", true) };
        CLEANUP(shutdown_pods_done) struct shutdown_pods pods = { 0 };

        add(&pods, client, &p)->exemption = exemption;
        add(&pods, pod, &p)->rank = rank;
        shutdown_order_volumes(pods);
        return decision(&pods.v[1]);
}

static void test_each_kind_of_remote_volume_makes_a_client(void **state) {
        static const char *const kinds[] = { "csi", "ephemeral", "nfs", "iscsi", "rbd", "cephfs" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(kinds); i++) {
                CLEANUP(jread_decref)
                json_t *client = json_pack("{s:{s:[{s:{s:s}}]}}", "spec", "volumes", kinds[i], "a", "b");

                assert_int_equal(beside_client(client, NULL, NULL, 1), 'w');
        }
}

static void test_possible_storage_outlives_its_clients(void **state) {
        CLEANUP(jread_decref) json_t *remote = make_client("remote"), *local = make_client("local");

        (void)state;
        assert_int_equal(beside_client(remote, NULL, NULL, 1), 'w');
        assert_int_equal(beside_client(remote, "stays", NULL, 1), 'e');
        assert_int_equal(beside_client(remote, "stays", NULL, 0), 'x');
        assert_int_equal(beside_client(remote, NULL, local, 1), 'x');
        assert_int_equal(beside_client(local, "stays", NULL, 1), 'x');
}

static void test_a_pod_is_a_client_only_after_it_has_started(void **state) {
        CLEANUP(jread_decref) json_t *client = make_client("remote");

        (void)state;
        json_object_set_new(client, "status", json_pack("{s:s}", "phase", "Pending"));
        assert_int_equal(beside_client(client, "stays", NULL, 1), 'x');
        json_object_set_new(json_object_get(client, "status"), "conditions",
                            json_pack("[{s:s, s:s}]", "type", "PodReadyToStartContainers", "status", "True"));
        assert_int_equal(beside_client(client, "stays", NULL, 1), 'e');
}

static void test_only_a_valid_boot_id_becomes_the_value_of_a_taint(void **state) {
        static const struct {
                const char *id;
                bool valid;
        } cases[] = {
                { "0f8f3c1e-52c1-4a0b-9d4e-7b1d6f0a2c55", true },
                { "not a boot ID", false },
                { "-a", false },
                { "a.", false },
                { "0123456789012345678901234567890123456789012345678901234567890123", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *node = json_pack("{s:{s:{s:s}}}", "status", "nodeInfo", "bootID", cases[i].id);

                assert_string_equal(shutdown_node_of(node).boot, cases[i].valid ? cases[i].id : "");
        }
}

static void test_a_file_server_is_found_under_each_name_of_its_service(void **state) {
        static const struct {
                const char *type, *field, *value;
                bool found;
        } cases[] = {
                { "nfs", "server", "10.96.0.5", true },
                { "nfs", "server", "[fd00::5]", true },
                { "nfs", "server", "192.0.2.1", true },
                { "nfs", "server", "192.0.2.2", true },
                { "csi", "server", "fd00::5", true },
                { "csi", "server", "files.svc-a", true },
                { "csi", "server", "files-0.files.svc-a.svc.cluster.local", true },
                { "csi", "source", "//files.svc-a.svc/share", true },
                { "iscsi", "targetPortal", "10.96.0.5:3260", true },
                { "nfs", "server", "10.96.0.50", false },
                { "nfs", "server", "myfiles.svc-a.svc", false },
                { "nfs", "server", "files.svc-a.example", false },
        };
        CLEANUP(jread_decref) json_t *service = NULL;

        (void)state;
        service =
                json_pack("{s:{s:s, s:s}, s:{s:[s, s], s:[s]}, s:{s:{s:[{s:s}]}}}", "metadata", "name",
                          "files", "namespace", "svc-a", "spec", "clusterIPs", "10.96.0.5", "fd00::5",
                          "externalIPs", "192.0.2.1", "status", "loadBalancer", "ingress", "ip", "192.0.2.2");
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref) json_t *servers = json_object(), *volume = NULL;
                json_t *source = json_pack("{s:s}", cases[i].field, cases[i].value);

                if (!strcmp(cases[i].type, "csi"))
                        source = json_pack("{s:o}", "volumeAttributes", source);
                volume = json_pack("{s:o}", cases[i].type, source);
                assert_int_equal(shutdown_servers_add(servers, volume, NULL), 0);
                if (shutdown_servers_have(servers, service) != cases[i].found)
                        fail_msg("wrong result for %s", cases[i].value);
        }
}

static json_t *make_node(const char *key, const char *value, const char *ready) {
        return json_pack("{s:{s:[{s:s, s:s*}]}, s:{s:{s:s}, s:[{s:s, s:s}]}}", "spec", "taints", "key", key,
                         "value", value, "status", "nodeInfo", "bootID", "now", "conditions", "type", "Ready",
                         "status", ready);
}

static void test_a_node_has_returned_when_it_is_ready_with_a_new_boot_id(void **state) {
        CLEANUP(jread_decref)
        json_t *nodes =
                json_pack("[ooooo]", make_node(SHUTDOWN_TAINT, "old", "True"),
                          make_node(SHUTDOWN_TAINT, "old", "False"), make_node(SHUTDOWN_TAINT, "now", "True"),
                          make_node(SHUTDOWN_TAINT, NULL, "True"), make_node("other", "old", "True"));
        const struct shutdown_census census = shutdown_census_of(nodes);

        (void)state;
        assert_int_equal(census.tainted, 4);
        assert_int_equal(census.expected, 3);
        assert_int_equal(census.returned, 1);
        assert_int_equal(census.general_returned, 1);
        assert_int_equal(census.general_released, 0);
}

static void test_the_workers_wait_for_their_pod_network(void **state) {
        static const struct {
                const char *annotation, *taint, *condition;
                bool wait;
        } cases[] = {
                { "true", "example.com/starting", "False", true },
                { NULL, "example.com/dedicated", "True", false },
                { NULL, "node.kubernetes.io/network-unavailable", "False", true },
                { "true", "node.kubernetes.io/disk-pressure", "True", true },
                { "true", "node.kubernetes.io/disk-pressure", "False", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                json_t *node = make_node(SHUTDOWN_TAINT, "old", "True");
                CLEANUP(jread_decref) json_t *nodes = json_pack("[o]", node);
                struct shutdown_watch w = { 0 };

                json_object_set_new(node, "metadata",
                                    json_pack("{s:{s:s*}}", "annotations", "triarch.dev/shutdown-schedulable",
                                              cases[i].annotation));
                json_array_append_new(json_object_get(json_object_get(node, "spec"), "taints"),
                                      json_pack("{s:s}", "key", cases[i].taint));
                json_array_append_new(
                        json_object_get(json_object_get(node, "status"), "conditions"),
                        json_pack("{s:s, s:s}", "type", "NetworkUnavailable", "status", cases[i].condition));
                assert_int_equal(shutdown_general_nodes_wait(&w, shutdown_census_of(nodes), 1),
                                 cases[i].wait);
                json_array_append_new(nodes, make_node(SHUTDOWN_TAINT, "old", "True"));
                assert_int_equal(shutdown_general_nodes_wait(&w, shutdown_census_of(nodes), 1),
                                 cases[i].wait);
                assert_false(shutdown_general_nodes_wait(&w, shutdown_census_of(nodes),
                                                         1 + SHUTDOWN_WAIT_S * INT64_C(1000000)));
        }
}

static void test_the_workers_have_a_wait_of_their_own(void **state) {
        static const struct {
                size_t returned, released;
                int second;
                bool wait;
        } history[] = {
                { 0, 0, 1, false }, /* a worker that stayed on */
                { 1, 0, 600, true },  { 2, 0, 719, true },
                { 3, 0, 719, false }, { 1, 1, 719, false }, /* another worker is already getting the pods */
                { 2, 0, 720, false },
        };
        struct shutdown_watch w = { 0 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(history); i++) {
                const struct shutdown_census census = { .general_expected = 3,
                                                        .general_returned = history[i].returned,
                                                        .general_released = history[i].released };

                assert_int_equal(
                        shutdown_general_nodes_wait(&w, census, history[i].second * INT64_C(1000000)),
                        history[i].wait);
        }
}

static void test_the_cluster_resumes_only_after_a_restart(void **state) {
        static const struct {
                struct shutdown_record record;
                size_t expected, returned;
                int second;
                bool due;
        } history[] = {
                { { SHUTDOWN_STOPPED, 1 }, 4, 0, 1, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 0, 900, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 1, 1000, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 3, 1119, false },
                { { SHUTDOWN_STOPPED, 1 }, 4, 3, 1120, true },
                { { SHUTDOWN_STOPPING, 2 }, 4, 4, 1121, false }, /* the next shutdown, with the old taints */
                { { SHUTDOWN_STOPPED, 3 }, 4, 4, 1122, true },
                { { SHUTDOWN_STOPPING, 4 }, 0, 0, 2000, false }, /* interrupted before the first taint */
                { { SHUTDOWN_STOPPING, 4 }, 0, 0, 2120, true },
        };
        struct shutdown_watch w = { 0 };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(history); i++) {
                const struct shutdown_census census = { .expected = history[i].expected,
                                                        .returned = history[i].returned };

                if (shutdown_resume_is_due(&w, &history[i].record, census,
                                           history[i].second * INT64_C(1000000)) != history[i].due)
                        fail_msg("wrong decision at second %d", history[i].second);
        }
}

static void test_only_a_clock_that_starts_in_the_past_is_advanced(void **state) {
        (void)state;
        assert_true(clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000 }));
        assert_false(clock_floor_applies(&(struct clock_floor){ .now = 990, .saved = 1000 }));
        assert_false(clock_floor_applies(&(struct clock_floor){ .now = 5000, .saved = 1000 }));
        assert_false(
                clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000, .same_boot = true }));
        assert_false(
                clock_floor_applies(&(struct clock_floor){ .now = 5, .saved = 1000, .synchronized = true }));
}

static void test_a_plausible_clock_is_not_advanced_beyond_the_certificate(void **state) {
        struct clock_floor f = { .now = 2000, .saved = 9000, .not_before = 1000, .not_after = 5000 };

        (void)state;
        assert_false(clock_floor_applies(&f));
        f.saved = 4000;
        assert_true(clock_floor_applies(&f));
        f.now = 5;
        f.saved = 9000;
        assert_true(clock_floor_applies(&f));
}

static void test_a_clock_that_is_ahead_is_not_saved(void **state) {
        struct clock_floor f = { .now = 30000, .saved = 1000, .same_boot = true };
        struct clock_check check = { .trust = CLOCK_TRUSTED, .finding.ahead_s = 28800 };

        (void)state;
        assert_int_equal(clock_floor_next(&f, &check), 30000);
        f.same_boot = false;
        assert_int_equal(clock_floor_next(&f, &check), 1000);
        f.same_boot = true;
        for (check.trust = CLOCK_CONTRADICTED; check.trust <= CLOCK_DISPUTED; check.trust++)
                assert_int_equal(clock_floor_next(&f, &check), 1200);
        check = (struct clock_check){ .trust = CLOCK_DISPUTED, .finding.ahead_s = -28800 };
        assert_int_equal(clock_floor_next(&f, &check), 30000);
        check.trust = CLOCK_CONTRADICTED;
        assert_int_equal(clock_floor_next(&f, &check), 58800);
        check.finding.doubt = CLOCK_DOUBT_TIME_SOURCE; /* the next boot must not follow a wrong majority */
        assert_int_equal(clock_floor_next(&f, &check), 30000);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_applications_that_return_are_stopped),
                cmocka_unit_test(test_pods_stop_by_priority_and_daemon_sets_last),
                cmocka_unit_test(test_an_ordered_set_loses_only_a_pod_that_will_be_replaced),
                cmocka_unit_test(test_a_pod_of_another_namespace_is_not_a_member),
                cmocka_unit_test(test_each_kind_of_remote_volume_makes_a_client),
                cmocka_unit_test(test_possible_storage_outlives_its_clients),
                cmocka_unit_test(test_a_pod_is_a_client_only_after_it_has_started),
                cmocka_unit_test(test_only_a_valid_boot_id_becomes_the_value_of_a_taint),
                cmocka_unit_test(test_a_file_server_is_found_under_each_name_of_its_service),
                cmocka_unit_test(test_the_workers_wait_for_their_pod_network),
                cmocka_unit_test(test_the_workers_have_a_wait_of_their_own),
                cmocka_unit_test(test_a_node_has_returned_when_it_is_ready_with_a_new_boot_id),
                cmocka_unit_test(test_the_cluster_resumes_only_after_a_restart),
                cmocka_unit_test(test_only_a_clock_that_starts_in_the_past_is_advanced),
                cmocka_unit_test(test_a_clock_that_is_ahead_is_not_saved),
                cmocka_unit_test(test_a_plausible_clock_is_not_advanced_beyond_the_certificate),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
