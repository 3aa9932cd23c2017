#include "agent/base/common/destroy.h"
#include "agent/base/util/macros.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_decisions(void **) {
        static const struct {
                struct destroy_facts facts;
                struct destroy_decision expected;
        } cases[] = {
                { { 0, DESTROY_KEY, false }, { DESTROY_PROCEED, 0, 0 } },
                { { DESTROY_KEY, DESTROY_KEY | DESTROY_VOLUME, false }, { DESTROY_PROCEED, DESTROY_KEY, 0 } },
                { { DESTROY_KEY | DESTROY_POD, DESTROY_KEY, false },
                  { DESTROY_ASK, DESTROY_KEY, DESTROY_POD } },
                { { DESTROY_VOLUME, DESTROY_VOLUME, true }, { DESTROY_ASK, 0, DESTROY_VOLUME } },
                { { DESTROY_QUORUM | DESTROY_KEY, DESTROY_KEY, false }, { DESTROY_REFUSE, 0, 0 } },
                { { DESTROY_QUORUM, DESTROY_QUORUM, false }, { DESTROY_REFUSE, 0, 0 } },
                { { DESTROY_QUORUM, 0, true }, { DESTROY_ASK, 0, DESTROY_QUORUM } },
                { { 0, 0, true }, { DESTROY_PROCEED, 0, 0 } },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const struct destroy_decision d = destroy_decide(cases[i].facts);

                assert_int_equal(d.action, cases[i].expected.action);
                assert_int_equal(d.keep, cases[i].expected.keep);
                assert_int_equal(d.lose, cases[i].expected.lose);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_decisions) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
