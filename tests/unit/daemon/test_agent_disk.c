/* When etcd's disk counts as full. */
#include "agent/failover/daemon/priv.h"
#include <setjmp.h>
#include <stdarg.h>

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

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_room) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
