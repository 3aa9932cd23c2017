/* The verdict and the failure tolerance with faults of the scheduler and of the masters' Nodes. */
#include "agent/base/util/macros.h"
#include "agent/failover/status/verdict_components.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define SCHEDULER(state, leader)                                                                             \
        .health = STATUS_HEALTHY, .components.v[COMPONENT_SCHEDULER] = { COMPONENT_##state, LEADER_##leader }

/* Each letter describes one of the masters n1, n2 and so on. In lowercase, it sees no leader. */
static const struct status_master kinds[] = {
        ['H'] = { SCHEDULER(HEALTHY, ELECTED) },
        ['h'] = { SCHEDULER(HEALTHY, NONE) },
        ['D'] = { SCHEDULER(NOT_RUNNING, ELECTED) },
        ['d'] = { SCHEDULER(NOT_RUNNING, NONE) },
        ['G'] = { SCHEDULER(NO_MANIFEST, UNKNOWN) },
        ['m'] = { SCHEDULER(NOT_RUNNING, NONE), .maintenance = true },
        ['S'] = { SCHEDULER(HEALTHY, ELECTED), .standby = true },
        ['N'] = { SCHEDULER(HEALTHY, ELECTED), .registration = REGISTRATION_NO_NODE },
        ['L'] = { SCHEDULER(HEALTHY, ELECTED), .registration = REGISTRATION_NO_LABEL },
        ['O'] = { .health = STATUS_HEALTHY }, /* an older release */
        ['W'] = { .health = STATUS_HEALTHY, .witness = true },
        ['U'] = { .health = STATUS_UNREACHABLE },
};

static const struct example {
        const char *masters, *text;
        int tolerance;
        size_t problems;
        const char *lock_holder;
        bool halted;
} examples[] = {
        { "HHH", "No action is needed", .tolerance = 1 },
        { "HOO", "No action is needed", .tolerance = 1 },
        { "HHW", "No action is needed", .tolerance = 1 },
        { "hHH", "No action is needed", .tolerance = 1 },
        { "HDH",
          "degraded and can tolerate the failure of 1 master: kube-scheduler is not running on n2. Check",
          .tolerance = 1, .problems = 1 },
        { "HDD",
          "degraded and cannot tolerate the failure of a master: kube-scheduler is not running on n2, n3.",
          .problems = 1 },
        { "HGD", "kube-scheduler has no valid manifest on n2. Restore", .problems = 2 },
        { "HHGGG", "has no valid manifest on n3, n4, n5", .tolerance = 1, .problems = 1 },
        { "HGW", "cannot tolerate", .problems = 1 },
        { "GOO", "kube-scheduler has no valid manifest on n1", .tolerance = 1, .problems = 1 },
        { "GGG", "has no leader, so new pods are not scheduled. It has no valid manifest on n1, n2, n3.",
          .problems = 1 },
        { "GGW", "has no leader", .problems = 1 },
        { "Gdd", "has no leader", .problems = 2 },
        { "hhh", "cannot tolerate the failure of a master: kube-scheduler has no leader", .problems = 1 },
        { "ddU", "has no leader", .problems = 1 },
        { "GGU", "n3 is unreachable", .problems = 1 },
        { "SDH", "is not running on n2", .tolerance = 1, .problems = 1 },
        { .masters = "m", .text = "is under maintenance" },
        { "HDH", "is healthy", .tolerance = 1, .lock_holder = "n2" },
        { "d", "is healthy", .lock_holder = "n1" },
        { "HDH", "is not running on n2", .tolerance = 1, .problems = 1, .lock_holder = "n1" },
        { "HDH", "is not running on n2", .tolerance = 1, .problems = 1, .lock_holder = "n2", .halted = true },
        { "HNH", "needs attention and can tolerate the failure of 1 master: the Node n2 does not exist. Run",
          .tolerance = 1, .problems = 1 },
        { "LHH", "the Node n1 lacks its role label", .tolerance = 1, .problems = 1 },
        { "LDN", "is not running on n2", .tolerance = 1, .problems = 3 },
};

static void check_example(const struct example *x) {
        static const char *const names[] = { "n1", "n2", "n3", "n4", "n5" };
        struct status_cluster c = { .facts = facts_all(fact_good()),
                                    .kubernetes = true,
                                    .complete = true,
                                    .has_vip = true,
                                    .majority_election = true,
                                    .lock_holder = x->lock_holder,
                                    .lock_halted = x->halted,
                                    .n = strlen(x->masters) };
        struct status_verdict verdict;
        struct status_problem problem;
        size_t problems = 0;

        for (size_t i = 0; i < c.n && i < ARRAY_SIZE(names); i++) {
                c.masters[i] = kinds[(unsigned char)x->masters[i]];
                c.masters[i].name = names[i];
                c.masters[i].reason = "";
                c.masters[i].vip_member = true;
        }
        status_verdict(&c, &verdict);
        while (status_problem_at(&c, problems, &problem))
                problems++;
        if (!strstr(verdict.line, x->text) || verdict.tolerance != x->tolerance || problems != x->problems)
                fail_msg("%s: tolerance %d, %zu problems: %s", x->masters, verdict.tolerance, problems,
                         verdict.line);
        assert_false(verdict.unavailable);
        assert_false(verdict.healthy && problems > 0);
}

static void test_examples(void **state) {
        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++)
                check_example(&examples[i]);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_examples) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
