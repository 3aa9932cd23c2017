/* The places of a stopped pod's manifest. The paths are spelled out, because earlier releases use them. */
#include "tests/unit/tree_file.h"

#include "agent/base/common/rootpath.h"
#include "agent/setup/pods/control.h"

#define SHOWN   "/etc/kubernetes/manifests/etcd.yaml"
#define HIDDEN  "/etc/kubernetes/manifests/.etcd.yaml.restarting"
#define RESET   "/etc/kubernetes/manifests/.etcd.yaml.reset"
#define PARKED  "/var/lib/triarch/recover/etc/kubernetes/manifests/etcd.yaml"
#define RETIRED "/etc/kubernetes/retired/etcd.yaml"

static void expect_only(void *root, const char *path, const char *expected) {
        static const char *const places[] = { SHOWN, HIDDEN, PARKED };
        CLEANUP(freep) char *text = tree_get(root, path);

        assert_string_equal(text, expected);
        for (size_t i = 0; i < ARRAY_SIZE(places); i++)
                assert_int_equal(root_has(root, places[i]), !strcmp(places[i], path));
}

static void test_etcd_is_found_in_each_place(void **state) {
        static const char *const last_choice_first[] = { RETIRED, PARKED, RESET, HIDDEN, SHOWN };
        char found[PATH_MAX];

        control_pod_find_etcd(*state, found);
        assert_string_equal(found, "");
        for (size_t i = 0; i < ARRAY_SIZE(last_choice_first); i++) {
                tree_put(*state, last_choice_first[i], "old");
                control_pod_find_etcd(*state, found);
                assert_string_equal(found, last_choice_first[i]);
        }
}

static void test_a_hidden_manifest_is_parked_and_comes_back(void **state) {
        tree_put(*state, HIDDEN, "old");
        for (int run = 0; run < 2; run++) {
                assert_int_equal(control_pod_park(*state, POD_ETCD, NULL), 0);
                assert_int_equal(control_pod_show(*state, POD_ETCD, NULL), 0);
                expect_only(*state, PARKED, "old");
        }
        for (int run = 0; run < 2; run++) {
                assert_int_equal(control_pod_unpark(*state, POD_ETCD, NULL), 0);
                expect_only(*state, SHOWN, "old");
        }
}

static void put_new_beside_old(void *root) {
        tree_put(root, SHOWN, "new");
        tree_put(root, HIDDEN, "old");
        tree_put(root, PARKED, "old");
}

static void test_the_operators_manifest_wins(void **state) {
        put_new_beside_old(*state);
        assert_int_equal(control_pod_show(*state, POD_ETCD, NULL), 0);
        assert_int_equal(control_pod_unpark(*state, POD_ETCD, NULL), 0);
        expect_only(*state, SHOWN, "new");

        put_new_beside_old(*state);
        assert_int_equal(control_pod_park(*state, POD_ETCD, NULL), 0);
        expect_only(*state, PARKED, "new");
}

static void test_retiring_keeps_an_earlier_copy(void **state) {
        tree_put(*state, RETIRED, "old");
        tree_put(*state, HIDDEN, "new");
        assert_int_equal(control_pod_retire(*state, POD_ETCD, NULL), 0);
        expect_only(*state, RETIRED, "old");
        expect_only(*state, RETIRED ".1", "new");
}

static void test_no_backup_starts_a_stopped_pod(void **state) {
        static const char pod[] = "{kind: Pod, metadata: {name: etcd, namespace: kube-system}}";

        tree_put(*state, SHOWN, pod);
        tree_put(*state, SHOWN ".bak", pod);
        tree_put(*state, SHOWN "~", pod);
        assert_int_equal(control_pod_park(*state, POD_ETCD, NULL), 0);
        assert_false(root_has(*state, SHOWN ".bak") || root_has(*state, SHOWN "~"));
        assert_int_equal(control_pod_unpark(*state, POD_ETCD, NULL), 0);

        tree_put(*state, SHOWN ".bak", pod);
        assert_int_equal(control_pod_retire(*state, POD_ETCD, NULL), 0);
        assert_false(root_has(*state, SHOWN ".bak"));
        expect_only(*state, "/etc/kubernetes/manifests/.etcd.yaml.bak.1", pod);
        expect_only(*state, "/etc/kubernetes/manifests/.etcd.yaml.bak.2", pod);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_etcd_is_found_in_each_place),
                tmp_test(test_a_hidden_manifest_is_parked_and_comes_back),
                tmp_test(test_the_operators_manifest_wins),
                tmp_test(test_retiring_keeps_an_earlier_copy),
                tmp_test(test_no_backup_starts_a_stopped_pod),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
