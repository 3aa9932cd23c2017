/* Which files in the kubelet's directory are second manifests of a control plane pod. */
#include "tests/unit/tree_file.h"

#include "agent/base/util/macros.h"
#include "agent/state/render/manifest_copy.h"

#define IN_DIR(name) "/etc/kubernetes/manifests/" name
#define ETCD         "kind: Pod\nmetadata:\n  name: etcd\n  namespace: kube-system\n"

static void test_the_content_decides(void **state) {
        static const struct {
                const char *path, *text;
                bool is_copy;
        } files[] = {
                { IN_DIR("etcd.yaml.bak"), ETCD, true },
                { IN_DIR("a backup"), ETCD, true },
                { IN_DIR("aliases.yaml"), ETCD "a: &a 1\nb: *a\n", true },
                { IN_DIR("x.json"),
                  "{\"kind\":\"Pod\",\"metadata\":{\"name\":\"etcd\",\"namespace\":\"kube-system\"}}", true },
                { IN_DIR(".etcd.yaml.swp"), ETCD, false },
                { IN_DIR("old/etcd.yaml"), ETCD, false },
                { IN_DIR("etcd.yaml.empty"), "", false },
                { IN_DIR("README"), "Do not edit etcd.yaml", false },
                { IN_DIR("etcd-events.yaml"),
                  "{kind: Pod, metadata: {name: etcd-events, namespace: kube-system}}", false },
                { IN_DIR("shop.yaml"), "{kind: Pod, metadata: {name: etcd, namespace: shop}}", false },
        };
        struct manifest_copy copy;
        char path[PATH_MAX];

        tree_put(*state, IN_DIR("etcd.yaml"), ETCD);
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                tree_put(*state, files[i].path, files[i].text);
                assert_string_equal(manifest_copy_find_any(*state, &copy) ? copy.path : "",
                                    files[i].is_copy ? files[i].path : "");
                assert_int_equal(unlink(tmp_path(*state, files[i].path, path)), 0);
        }
}

static void test_a_renamed_manifest_is_not_a_copy(void **state) {
        struct manifest_copy copy;

        tree_put(*state, IN_DIR("etcd.yml"), ETCD);
        assert_false(manifest_copy_find_any(*state, &copy));
        tree_put(*state, IN_DIR(".etcd.yaml.restarting"), ETCD);
        assert_true(manifest_copy_find_any(*state, &copy));
}

static void test_an_identical_copy_hides_no_other(void **state) {
        struct manifest_copy copy;

        tree_put(*state, IN_DIR("etcd.yaml"), ETCD);
        tree_put(*state, IN_DIR("a"), ETCD);
        tree_put(*state, IN_DIR("c"), ETCD);
        assert_true(manifest_copy_find(*state, "etcd", &copy));
        assert_true(copy.identical);
        tree_put(*state, IN_DIR("b"), ETCD "spec: {}\n");
        assert_true(manifest_copy_find(*state, "etcd", &copy));
        assert_false(copy.identical);
        assert_string_equal(copy.path, IN_DIR("b"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_the_content_decides),
                tmp_test(test_a_renamed_manifest_is_not_a_copy),
                tmp_test(test_an_identical_copy_hides_no_other),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
