/* When etcd's data counts as missing, and how its manifest gets the protective flag. */
#include "tests/unit/tree_file.h"

#include "agent/base/common/paths.h"
#include "agent/state/render/etcd_data.h"
#include "agent/state/render/output.h"
#include <errno.h>

#define POD(flags)                                                                                           \
        "kind: Pod\nspec:\n  containers:\n  - command:\n    - etcd\n    - --data-dir=/data\n" flags          \
        "    volumeMounts: [{name: data, mountPath: /data}]\n"                                               \
        "  volumes: [{name: data, hostPath: {path: /srv/etcd}}]\n"
#define FIRST "    - --initial-cluster=a=https://192.0.2.1:2380\n"
#define GUARD "    - --initial-cluster-state=existing\n"
#define TOKEN "    - --initial-cluster-token=t\n"

static void test_the_flag_is_added_once(void **state) {
        static const char *const cases[][2] = {
                { POD(FIRST TOKEN), POD(FIRST GUARD TOKEN) },
                { POD(GUARD FIRST), POD(GUARD FIRST) },
                { POD(FIRST TOKEN "    - '--initial-cluster-state=new'\n"), POD(FIRST GUARD TOKEN) },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(freep) char *guarded = etcd_manifest_guarded(cases[i][0]);

                assert_string_equal(guarded, cases[i][1]);
        }
        assert_null(etcd_manifest_guarded(POD("")));
        assert_null(etcd_manifest_guarded(""));
}

static void test_only_a_former_member_misses_data(void **state) {
        struct etcd_dirs dirs;

        tree_put(*state, KUBE_ETCD_MANIFEST, POD(FIRST));
        assert_false(etcd_data_find_missing(*state, &dirs));
        tree_put(*state, TRIARCH_MASTER_ID, "0000000000000001\n");
        assert_true(etcd_data_find_missing(*state, &dirs));
        assert_string_equal(dirs.data, "/srv/etcd");
        tree_put(*state, "/srv/etcd/member/snap/db", ""); /* left by a start that failed */
        tree_put(*state, "/srv/etcd/member/wal/0.tmp", "");
        assert_true(etcd_data_find_missing(*state, &dirs));
        tree_put(*state, "/srv/etcd/member/wal/0-0.wal", "");
        assert_false(etcd_data_find_missing(*state, &dirs));
        tree_put(*state, KUBE_ETCD_MANIFEST, POD(FIRST "    - --wal-dir=/data/log\n"));
        assert_true(etcd_data_find_missing(*state, &dirs));
        assert_string_equal(dirs.wal, "/srv/etcd/log");
}

static void test_a_repeated_init_accepts_the_flag(void **state) {
        const struct output_file wanted = {
                .path = KUBE_ETCD_MANIFEST, .text = POD(FIRST), .size = strlen(POD(FIRST)), .yaml = true
        };
        const struct phase_ctx ctx = { .root = *state };
        struct error e;

        tree_put(*state, KUBE_ETCD_MANIFEST, POD(FIRST GUARD));
        assert_int_equal(output_compare_file(&ctx, &wanted, &e), 1);
        tree_put(*state, KUBE_ETCD_MANIFEST, POD(FIRST GUARD TOKEN));
        assert_int_equal(output_compare_file(&ctx, &wanted, &e), -EEXIST);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_flag_is_added_once),
                tmp_test(test_only_a_former_member_misses_data),
                tmp_test(test_a_repeated_init_accepts_the_flag),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
