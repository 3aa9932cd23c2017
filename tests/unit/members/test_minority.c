/* The rule that tells an etcd with empty or old data from a cluster that has shrunk. */
#include "agent/state/members/minority.h"
#include "tests/unit/tmpdir.h"

enum { GEN = 5 };

static void test_rule(void **state) {
        static const struct {
                const char *name;
                size_t members, masters;
                uint64_t record_gen;
                size_t identified; /* entries of the record that have an etcd member ID */
                bool minority;
        } cases[] = {
                { "empty, one of three", 1, 3, 0, 0, true },
                { "empty, one of two", 1, 2, 0, 0, true },
                { "empty, but an older release has copied the list", 1, 2, GEN, 1, true },
                { "a copy from before the others joined", 1, 3, 1, 1, true },
                { "a recent copy, restored alone", 1, 3, GEN, 3, true },
                { "two of five", 2, 5, GEN, 5, true },
                { "no member list", 1, 0, 0, 0, false },
                { "after init or recover", 1, 1, 0, 0, false },
                { "during a repair", 2, 3, GEN, 3, false },
                { "all members restored from an old snapshot", 3, 3, 1, 1, false },
                { "etcdctl has removed one of two", 1, 2, GEN, 2, false },
                { "this machine has missed a recovery", 1, 3, GEN + 1, 1, false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct vrrp_list list = { .gen = GEN, .n = cases[i].masters };
                struct vip_record record = { .list.gen = cases[i].record_gen };

                record.list.n = record.list.gen == GEN ? list.n : cases[i].identified;
                for (size_t k = 0; k < cases[i].identified; k++)
                        record.etcd[k] = k + 1;
                if (minority_by_record(cases[i].members, &list, &record) != cases[i].minority)
                        fail_msg("%s", cases[i].name);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_rule) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
