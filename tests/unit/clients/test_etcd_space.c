#include "agent/base/clients/etcd_space.h"
#include "agent/base/common/jread.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct etcd_space with_quota(const char *quota) {
        char text[512];
        int n = snprintf(text, sizeof text,
                         "# TYPE etcd_mvcc_db_total_size_in_bytes gauge\n"
                         "etcd_mvcc_db_total_size_in_bytes 1.6785408e+07\n"
                         "etcd_mvcc_db_total_size_in_use_in_bytes 16384\n"
                         "etcd_server_quota_backend_bytes %s",
                         quota);

        return etcd_space_parse(text, (size_t)n);
}

static void test_metrics(void **state) {
        static const char *const bad[] = { "2.14", "\n", "NaN\n", "+Inf\n", "1e30\n", "12 x\n" };
        struct etcd_space s = with_quota("8.589934592e+09\n");

        (void)state;
        assert_int_equal(s.size, 16785408);
        assert_int_equal(s.in_use, 16384);
        assert_int_equal(s.quota, UINT64_C(8) << 30);
        s = with_quota("-1\n");
        assert_true(s.size && !s.quota);
        for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
                assert_int_equal(with_quota(bad[i]).size, 0);
}

static void test_what_the_sizes_mean(void **state) {
        static const struct {
                uint64_t size, in_use, quota; /* MiB */
                bool room, wasted;
                const char *warning;
        } v[] = {
                { 0, 0, 0, false, false, "" },
                { 90, 1, 2000, true, false, "" },
                { 200, 100, 2000, true, true, "" },
                { 1599, 900, 2000, true, false, "" },
                { 1600, 1400, 2000, true, true, "file" },
                { 1600, 1401, 2000, true, false, "data" },
                { 1900, 1600, 2000, false, true, "data" },
                { 2001, 2002, 2000, false, false, "data" },
                { 9000, 8000, 0, true, false, "" },
        };

        (void)state;
        for (size_t i = 0; i < sizeof v / sizeof *v; i++) {
                struct etcd_space s = { v[i].size << 20, v[i].in_use << 20, v[i].quota << 20 };
                json_t *o = etcd_space_json("n1", &s);

                assert_int_equal(etcd_space_has_room(&s), v[i].room);
                assert_int_equal(etcd_space_is_wasted(&s), v[i].wasted);
                assert_string_equal(json_text(o, "warning"), v[i].warning);
                json_decref(o);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_metrics),
                cmocka_unit_test(test_what_the_sizes_mean),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
