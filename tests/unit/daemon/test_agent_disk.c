/* When etcd's disk counts as filling up, and as full. */
#include "agent/failover/daemon/priv.h"
#include "agent/setup/preflight/checks.h"
#include <setjmp.h>
#include <stdarg.h>
#include <sys/statvfs.h>

#include <cmocka.h>

static void test_room(void **state) {
        char text[HEALTH_REASON];

        (void)state;
        agent_disk_judge("/var/lib/etcd", UINT64_C(128) << 20, UINT64_MAX, text);
        assert_string_equal(text, "");
        agent_disk_judge("/var/lib/etcd", (UINT64_C(128) << 20) - 1, UINT64_MAX, text);
        assert_string_equal(text, "/var/lib/etcd has only 127 MiB free, but etcd needs 128 MiB");
        agent_disk_judge("/var/lib/etcd", 0, UINT64_MAX, text);
        assert_string_equal(text, "/var/lib/etcd has only 0 MiB free, but etcd needs 128 MiB");
        agent_disk_judge("/var/lib/etcd", UINT64_MAX, 16, text);
        assert_string_equal(text, "");
        agent_disk_judge("/var/lib/etcd", UINT64_MAX, 15, text);
        assert_string_equal(text, "/var/lib/etcd has only 15 free inodes, but etcd needs 16");
}

static struct statvfs disk;

/* Replaces the C library's, because no test machine can fill terabytes. net/recheck has a real disk. */
int statvfs(const char *restrict, struct statvfs *restrict ret) {
        *ret = disk;
        return 0;
}

static void test_early_warning(void **state) {
        static const struct {
                unsigned size_mib, free_mib, inodes, free_inodes;
                const char *lack; /* NULL: no warning */
        } examples[] = {
                { 20480, 3072, 100, 5, nullptr },
                { 20480, 3071, 100, 5, "less than 3072 MiB free" },
                { 20480, 20000, 100, 4, "less than 5% free inodes" },
                { 20480, 20000, 0, 0, nullptr }, /* btrfs */
                { 2048, 511, 100, 100, "less than 512 MiB free" },
                { 600, 300, 100, 100, nullptr },
                { 600, 299, 100, 100, "less than 300 MiB free" },
                { 4 << 20, 20480, 100, 100, nullptr },
                { 4 << 20, 20479, 100, 100, "less than 20480 MiB free" },
        };
        static char dir[] = "/var/lib/etcd";
        static struct config config = { .etcd_data_dir = dir };
        static struct preflight p;
        const struct phase_ctx ctx = { .config = &config };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
                CLEANUP(node_findings_done) struct node_findings found = { .node = "n1" };

                disk = (struct statvfs){ .f_frsize = 1 << 20,
                                         .f_blocks = examples[i].size_mib,
                                         .f_bfree = examples[i].free_mib,
                                         .f_files = examples[i].inodes,
                                         .f_ffree = examples[i].free_inodes };
                p.ctx = &ctx;
                p.again = &found;
                preflight_etcd_space(&p, &(struct preflight_check){ .name = "EtcdDiskSpace" });
                assert_int_equal(found.n, examples[i].lack != nullptr);
                assert_true(!examples[i].lack || strstr(found.v[0].message, examples[i].lack));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_room),
                                            cmocka_unit_test(test_early_warning) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
