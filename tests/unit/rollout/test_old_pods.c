/* How long the manifests stay hidden from a kubelet of another minor version. */
#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NEVER = 9999 };

static void test_end_of_the_wait(void **state) {
        static const struct {
                const char *what;
                unsigned exit_s[4], end_s; /* etcd, API server, controller manager, scheduler */
        } rows[] = {
                { "a fast kubelet", { 5, 6, 4, 4 }, 6 },
                { "a slow kubelet", { 150, 180, 149, 149 }, 180 },
                { "pods that stop at the limit", { 299, 303, 299, 299 }, 303 },
                { "a kubelet that hangs", { NEVER, NEVER, NEVER, NEVER }, 300 },
                { "a container that hangs", { 10, 30, NEVER, 10 }, 70 },
                { "a scheduler that exits by itself", { 100, 100, 100, 3 }, 100 },
                { "a witness", { 100, 0, 0, 0 }, 100 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct pod_restart_wait old = { 0 };
                unsigned s;

                for (s = 0; s < NEVER; s++) {
                        unsigned running = 0;

                        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                                if (s < rows[i].exit_s[p - PLAN_ETCD])
                                        running |= PACE_PART(p);
                        if (!pod_restart_waits(&old, running, s))
                                break;
                }
                if (s != rows[i].end_s)
                        fail_msg("%s: the wait ends after %u s", rows[i].what, s);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_end_of_the_wait) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
