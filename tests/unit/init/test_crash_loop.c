/* Which restarts end a wait of init or join, and which belong to a normal start. */
#include "agent/setup/init/crash_loop.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NEVER = -1, BEGIN_S = 1000 };

static void test_kubelet(void **state) {
        static const struct {
                const char *what;
                unsigned before;
                int exits_s[5], noticed_s;
        } cases[] = {
                { "exits at each start", 0, { 1, 11, 21, 31 }, 21 },
                { "exits after some seconds", 0, { 5, 20, 35 }, 20 },
                { "restarted until it was configured", 500, { 0 }, NEVER },
                { "exits once", 500, { 25 }, NEVER },
                { "waits for the runtime", 0, { 4, 6, 8, 10, 12 }, NEVER },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct kubelet_exits k = { 0 };
                int noticed_s = NEVER;

                for (int s = 3; s < 240 && noticed_s == NEVER; s++) {
                        unsigned counter = cases[i].before;

                        for (size_t n = 0; n < ARRAY_SIZE(cases[i].exits_s); n++)
                                counter += cases[i].exits_s[n] && cases[i].exits_s[n] <= s;
                        if (crash_loop_kubelet(&k, counter, s))
                                noticed_s = s;
                }
                if (noticed_s != cases[i].noticed_s)
                        fail_msg("%s: noticed at %d", cases[i].what, noticed_s);
        }
}

static void test_manual_restart_resets_the_count(void **state) {
        struct kubelet_exits k = { 0 };

        (void)state;
        assert_false(crash_loop_kubelet(&k, 7, 3));
        assert_false(crash_loop_kubelet(&k, 8, 10));
        assert_false(crash_loop_kubelet(&k, 0, 16));
        assert_false(crash_loop_kubelet(&k, 1, 17));
        assert_true(crash_loop_kubelet(&k, 2, 27));
}

static int64_t at_us(int s) {
        return (BEGIN_S + s) * INT64_C(1000000);
}

static void test_pod(void **state) {
        static const struct {
                const char *what;
                int containers[3][3]; /* created, finished, status */
                int noticed_s;
        } cases[] = {
                { "an unknown flag", { { 2, 3, 1 }, { 4, 5, 1 }, { 18, 19, 1 } }, 19 },
                { "etcd is slow", { { 2, 23, 255 }, { 24, 45, 255 }, { 58, 79, 255 } }, NEVER },
                { "a port is busy for a moment", { { 2, 3, 1 }, { 4, 5, 1 }, { 4, 5, 1 } }, NEVER },
                { "a power cut", { { -900, -5, 255 }, { 2, 3, 1 }, { 4, 25, 255 } }, NEVER },
                { "fixed before this run", { { -90, -89, 1 }, { -9, -8, 1 }, { -9, -8, 1 } }, NEVER },
                { "not fixed", { { -9, -8, 1 }, { 5, 6, 1 }, { 30, 31, 1 } }, 6 },
                { "stopped on purpose", { { 2, 3, 0 }, { 4, 5, 0 }, { 18, 19, 0 } }, NEVER },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct pod_exits p = { 0 };
                int noticed_s = NEVER;

                for (size_t n = 0; n < ARRAY_SIZE(cases[i].containers) && noticed_s == NEVER; n++) {
                        const int *c = cases[i].containers[n];

                        if (crash_loop_pod(&p, &(struct cri_exited){ at_us(c[0]), at_us(c[1]), c[2] },
                                           at_us(0)))
                                noticed_s = c[1];
                }
                if (noticed_s != cases[i].noticed_s)
                        fail_msg("%s: noticed at %d", cases[i].what, noticed_s);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_kubelet),
                cmocka_unit_test(test_manual_restart_resets_the_count),
                cmocka_unit_test(test_pod),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
