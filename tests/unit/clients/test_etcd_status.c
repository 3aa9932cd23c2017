/* A member's word about itself, as etcd 3.4, 3.5 and 3.6 write it, and who is in step. */
#include "agent/base/clients/etcd_status.h"
#include "tests/unit/wire_bytes.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static int parse(const char *body, size_t size, struct etcd_status *s) {
        return etcd_status_parse(body, size, s, &(struct error){ 0 });
}

static void test_parse(void **) {
        static const char healthy[] =
                "\x0a\x11\x08\x01\x10" VARINT_MAX "\x18\x09\x20\x02\x12\x06"
                "3.5.16\x18\x80\xa0\x01\x20\x07\x28\x15\x30\x02\x38\x14\x48\x80\x80\x01";
        static const char alarms[] = "\x0a\x00\x28\x15\x50\x01\x42\x19memberID:7 alarm:NOSPACE \x42\x0d"
                                     "alarm:CORRUPT\x42\x01x";
        static const char no_leader[] = "\x0a\x02\x10\x05\x12\x06"
                                        "3.4.23\x18\x80\x01\x28\x09\x30\x02\x38\x08\x42\x09no leader\x50\x01";
        struct etcd_status s;

        assert_int_equal(parse(BYTES(healthy), &s), 0);
        assert_true(s.id == UINT64_MAX && s.leader == 7 && s.committed == 21 && s.applied == 20);
        assert_false(s.learner);
        assert_string_equal(s.problem, "");
        assert_int_equal(parse(BYTES(alarms), &s), 0);
        assert_true(s.learner && s.leader == 0 && s.applied == 0);
        assert_true(s.full);
        assert_string_equal(s.problem, "alarm:CORRUPT");
        assert_int_equal(parse(BYTES(no_leader), &s), 0);
        assert_true(s.id == 5 && s.committed == 9 && s.applied == 8 && s.learner && !s.full);
        assert_string_equal(s.problem, "no leader");
        assert_int_equal(parse(BYTES("\x28\x01\x42\x00"), &s), 0);
        assert_string_equal(s.problem, "an alarm is raised");
        assert_int_equal(parse(BYTES("\x0a\x00"), &s), -EBADMSG);             /* no raft index */
        assert_int_equal(parse(BYTES("\x2a\x01x"), &s), -EBADMSG);            /* it is a string */
        assert_int_equal(parse(BYTES("\x28\x01\x42\x01\xff"), &s), -EBADMSG); /* invalid UTF-8 */
}

static void test_in_step(void **state) {
        static const struct {
                struct etcd_status s;
                const char *why;
        } cases[] = {
                { { .leader = 7, .applied = 99000 }, "" },
                { { .leader = 7, .applied = 100001 }, "" }, /* it was asked later */
                { { .leader = 7, .applied = 99000, .learner = true }, "the member is still a learner" },
                { { .leader = 0, .applied = 99000 }, "the member has no leader" },
                { { .leader = 8, .applied = 99000 }, "the member follows a different leader" },
                { { .leader = 7, .applied = 99000, .problem = "CORRUPT" }, "CORRUPT" },
                { { .leader = 7, .applied = 90000 }, "the member is 10000 entries behind" },
        };
        char why[ETCD_STATUS_WHY];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_int_equal(etcd_status_in_sync(&cases[i].s, 7, 100000, why), !*cases[i].why);
                assert_string_equal(why, cases[i].why);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_parse),
                cmocka_unit_test(test_in_step),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
