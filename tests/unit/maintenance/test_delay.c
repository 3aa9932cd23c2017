/* The disruption budget with slow etcd members, from the agent's report to the decision. */
#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/facts.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MASTERS = 5 };
enum { LOSSY = -1, HUNG = -2, DOWN = -3, UNKNOWN = -4 }; /* instead of an fsync time */

struct cluster { /* n0 is this master */
        struct standby_state agent;
        struct cluster_probe probe;
};

static void cluster_done(struct cluster *c) {
        standby_done(&c->agent);
}

static void setup(struct cluster *c, const int ms[MASTERS]) {
        json_t *members = json_array();

        *c = (struct cluster){ .agent.report =
                                       json_pack("{s:o, s:[]}", "members", members, "takeoverProblems") };
        for (size_t i = 0; i < MASTERS && ms[i]; i++) {
                struct master_probe *m = &c->probe.v[c->probe.n++];

                *m = (struct master_probe){
                        .self = i == 0, .votes = true, .in_sync = ms[i] != DOWN, .serves = true
                };
                snprintf(m->name, sizeof m->name, "n%zu", i);
                json_array_append_new(
                        members, json_pack("{s:s, s:b, s:i, s:b, s:[{s:s, s:s, s:s}]}", "name", m->name,
                                           "self", m->self, "fsyncMs", ms[i] > 0 ? ms[i] : 0, "losesPackets",
                                           ms[i] == LOSSY, "checks", "name", "etcd", "class", "degraded",
                                           "last", ms[i] == HUNG ? "timeout" : "error"));
        }
}

/* Checks which slow member blocks the step; "": none. */
static void expect_blocker(struct cluster *c, enum lock_step step, const char *name) {
        const struct lock_due due = { .step = step, .by_command = true };
        struct lock_facts facts = { 0 };
        const char *whom;

        facts_masters(&c->probe, &c->agent, &facts);
        assert_int_equal(lock_budget(&facts, &due, &whom), *name ? LOCK_WHY_SLOW : LOCK_WHY_NOTHING);
        if (*name)
                assert_string_equal(whom, name);
}

static void test_budget(void **state) {
        static const struct {
                int ms[MASTERS];
                const char *blocker;
        } cases[] = {
                { { 2, 2, 1500 }, "n2" },
                { { 2, 500, 2 }, "n1" },
                { { 2, 2, 499 }, "" },
                { { 1500, 2, 2 }, "" },
                { { 1400, 1500, 1600 }, "" },
                { { 1400, 2, 1500 }, "" },
                { { 2, 1500, 1500 }, "n2" },
                { { 2, 2, LOSSY }, "n2" },
                { { LOSSY, 2, 1500 }, "" },
                { { LOSSY, LOSSY, LOSSY }, "" },
                { { 2, HUNG, 2 }, "n1" },
                { { 2, UNKNOWN, UNKNOWN }, "" },
                { { UNKNOWN, 2, 1500 }, "n2" },
                { { DOWN, 2, 1500 }, "" },
                { { 2, 1500 }, "" },
                { { 2, 2, 2, 1500 }, "n3" },
                { { 2, 2, 2, 2, 1500 }, "" },
                { { 2, 2, 2, 1500, DOWN }, "n3" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(cluster_done) struct cluster c;

                setup(&c, cases[i].ms);
                expect_blocker(&c, LOCK_STEP_MAINTENANCE, cases[i].blocker);
                expect_blocker(&c, LOCK_STEP_ETCD, cases[i].blocker);
                expect_blocker(&c, LOCK_STEP_DEFRAGMENT, cases[i].blocker);
                expect_blocker(&c, LOCK_STEP_APISERVER, "");
        }
}

static void block(struct cluster *c, const char *from, const char *to) {
        json_array_append_new(json_object_get(c->agent.report, "takeoverProblems"),
                              json_pack("{s:s, s:s, s:s}", "kind", "etcdPort", "seenBy", from, "node", to));
}

static void test_the_others_must_reach_each_other(void **state) {
        (void)state;
        for (int spare = 0; spare <= 1; spare++) {
                CLEANUP(cluster_done) struct cluster c;

                setup(&c, (int[MASTERS]){ 1, 1, 1, spare, spare });
                block(&c, "n0", "n1");
                block(&c, "n1", "n0");
                block(&c, "n1", "n2");
                expect_blocker(&c, LOCK_STEP_ETCD, "");
                block(&c, "n2", "n1");
                expect_blocker(&c, LOCK_STEP_ETCD, spare ? "" : "n2");
        }
}

static enum lock_why why_with_silent_agent(json_t *age_ms) {
        const struct lock_due due = { .step = LOCK_STEP_DEFRAGMENT };
        CLEANUP(cluster_done) struct cluster c;
        struct lock_facts facts = { 0 };

        setup(&c, (int[MASTERS]){ 2, 2, 2 });
        json_object_set_new(json_array_get(json_object_get(c.agent.report, "members"), 2), "ageMs", age_ms);
        facts_masters(&c.probe, &c.agent, &facts);
        return lock_budget(&facts, &due, NULL);
}

static void test_a_stopped_agent_delays_a_step_only_for_the_time_of_a_shutdown(void **state) {
        (void)state;
        assert_int_equal(why_with_silent_agent(json_integer(230000)), LOCK_WHY_LEAVING);
        assert_int_equal(why_with_silent_agent(json_integer(360000)), LOCK_WHY_NOTHING);
        assert_int_equal(why_with_silent_agent(json_null()), LOCK_WHY_NOTHING);
}

static void test_poor_leaders(void **state) {
        CLEANUP(cluster_done) struct cluster c;

        (void)state;
        setup(&c, (int[MASTERS]){ 40, 120, 160, LOSSY, UNKNOWN });
        assert_false(delay_is_noticeable(&c.agent, "n1"));
        assert_true(delay_is_noticeable(&c.agent, "n2"));
        assert_true(delay_is_noticeable(&c.agent, "n3"));
        assert_false(delay_is_noticeable(&c.agent, "n4"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_budget),
                cmocka_unit_test(test_the_others_must_reach_each_other),
                cmocka_unit_test(test_a_stopped_agent_delays_a_step_only_for_the_time_of_a_shutdown),
                cmocka_unit_test(test_poor_leaders),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
