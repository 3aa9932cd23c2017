/* The rule in situations that tests/sim/leave_sim.c reaches too rarely, or does not model. */
#include "agent/lifecycle/drain/rule.h"
#include "tests/unit/kube_objects.h"

enum { NOW_S = 1800000000, RETURNED_SLOT = 1 };

struct world {
        struct rule_facts facts;
        struct rule_memory memory;
        struct rule_application *app;
};

static void world_done(struct world *w) {
        absences_done(&w->facts.record);
        survey_table_done(&w->facts.applications);
}

static struct world begin(struct rule_application app) {
        struct world w = { .facts = { .self = { .node = "n1" },
                                      .limit_s = RULE_LIMIT_S,
                                      .now_s = NOW_S,
                                      .uptime_s = 1000 } };

        w.app = survey_table_ensure(&w.facts.applications, "db", sizeof *w.app);
        assert_non_null(w.app);
        *w.app = app;
        w.app->listed = true;
        return w;
}

/* Records that n2 has had three ready pods of the application. */
static struct absent_application *add_return(struct world *w, int64_t since_s) {
        char key[SURVEY_APPLICATION_TEXT_SIZE];
        struct absent_application *known = survey_table_ensure(
                &w->facts.record.applications, survey_application_text(&w->app->id, key), sizeof *known);

        assert_non_null(known);
        *known = (struct absent_application){ .slots = 1 << RETURNED_SLOT, .ready_before = 3 };
        w->facts.record.v[RETURNED_SLOT] = (struct absence){ .node = "n2", .since_s = since_s };
        return known;
}

/* Returns the seconds that the node still has to wait. */
static int64_t ask_after(struct world *w, int64_t seconds) {
        struct rule_verdict v;

        w->facts.now_s += seconds;
        w->facts.uptime_s += seconds;
        rule_expire(&w->facts, &w->memory);
        v = rule_decide(&w->facts, &w->memory);
        return v.waits ? v.deadline_s - w->facts.now_s : 0;
}

static void test_an_operator_gets_its_time_by_the_own_clock(void **state) {
        static const struct {
                int64_t returned_s, waits_s;
        } rows[] = { { NOW_S, RULE_RECREATE_S },
                     { NOW_S - RULE_SKEW_S, RULE_RECREATE_S },
                     { NOW_S + RULE_SKEW_S, RULE_RECREATE_S },
                     { NOW_S - RULE_SKEW_S - RULE_RECREATE_S, 0 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(world_done)
                struct world w = begin((struct rule_application){
                        .by_pods = true, .wanted = 2, .pods = 2, .ready = 2, .here = 1 });

                add_return(&w, rows[i].returned_s);
                assert_int_equal(ask_after(&w, 0), rows[i].waits_s);
                assert_int_equal(ask_after(&w, RULE_RECREATE_S), 0);
        }
}

static void test_a_surplus_pod_may_be_the_last_that_serves(void **state) {
        CLEANUP(world_done)
        struct world w = begin((struct rule_application){ .stateful = true, .wanted = 2, .pods = 2 });

        (void)state;
        w.app->missing[REPLICA_UNREADY].since_s = NOW_S;
        w.app->unready_here = 1;
        assert_int_equal(ask_after(&w, 0), 0);
        w.app->unready_here = 0;
        w.app->here = 1;
        assert_int_equal(ask_after(&w, 0), RULE_LIMIT_S);
}

static void test_only_a_change_moves_the_deadline(void **state) {
        CLEANUP(world_done)
        struct world w = begin((struct rule_application){
                .stateful = true, .wanted = 3, .pods = 3, .ready = 1, .here = 1, .standby_s = NOW_S - 100 });
        struct absent_application *known = add_return(&w, NOW_S - 200);

        (void)state;
        known->ready_before = 1;
        known->standbys = true;
        w.app->missing[REPLICA_UNREADY].since_s = NOW_S - 100;
        assert_int_equal(ask_after(&w, 0), RULE_DOUBT_S);
        absences_drop(&w.facts.record, RETURNED_SLOT);
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S - 5);
        assert_int_equal(ask_after(&w, RULE_DOUBT_S), 0);
        assert_int_equal(ask_after(&w, 2), 0);
        w.app->missing[REPLICA_DOWN].since_s = w.facts.now_s;
        assert_true(ask_after(&w, 0) > RULE_DOUBT_S);
}

static void test_a_deleted_pod_of_an_operator_is_awaited(void **state) {
        CLEANUP(world_done)
        struct world w = begin(
                (struct rule_application){ .by_pods = true, .wanted = 3, .pods = 3, .ready = 2, .here = 1 });

        (void)state;
        w.app->missing[REPLICA_TERMINATING].since_s = NOW_S;
        assert_int_equal(ask_after(&w, 0), RULE_LIMIT_S);
        w.app->missing[REPLICA_TERMINATING].since_s = 0;
        w.app->wanted = w.app->pods = 2;
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S);
        assert_int_equal(ask_after(&w, RULE_DOUBT_S), 0);
}

static void test_only_a_departure_restarts_the_limit(void **state) {
        CLEANUP(world_done)
        struct world w = begin(
                (struct rule_application){ .stateful = true, .wanted = 3, .pods = 3, .ready = 2, .here = 1 });

        (void)state;
        w.facts.limit_given = true;
        w.facts.record.v[0] = (struct absence){ .node = "n2", .out = true, .since_s = NOW_S };
        w.app->missing[REPLICA_DOWN].since_s = NOW_S;
        assert_int_equal(ask_after(&w, 0), RULE_LIMIT_S);
        w.app->slots = 1; /* a pod has moved to n2 */
        assert_int_equal(ask_after(&w, 100), RULE_LIMIT_S - 100);
        w.facts.record.v[1] = (struct absence){ .node = "n3", .out = true, .since_s = NOW_S };
        w.app->slots = 3;
        assert_int_equal(ask_after(&w, 100), RULE_LIMIT_S);
}

static void test_a_recovering_replica_does_not_replace_a_taken_one(void **state) {
        CLEANUP(world_done)
        struct world w = begin(
                (struct rule_application){ .stateful = true, .wanted = 3, .pods = 3, .ready = 2, .here = 1 });

        (void)state;
        w.app->missing[REPLICA_DOWN].since_s = NOW_S;
        w.facts.self = (struct absence){ .node = "n2", .out = true };
        assert_true(rule_enter(&w.facts));

        /* n2 is back after a long time, but is still cordoned. */
        w.facts.self = (struct absence){ .node = "n1" };
        w.facts.record.v[0] = (struct absence){ .node = "n2", .since_s = NOW_S + RULE_LIMIT_S };
        w.facts.node_away = true;
        w.app->unschedulable = 1;
        w.app->missing[REPLICA_DOWN].since_s = 0;
        w.app->missing[REPLICA_UNSCHEDULABLE].since_s = NOW_S;
        assert_int_equal(ask_after(&w, RULE_LIMIT_S), RULE_LIMIT_S);
}

static void test_a_pod_that_cannot_be_scheduled_is_awaited_only_if_it_may_fit(void **state) {
        static const struct {
                bool removal, node_away;
                int64_t unschedulable, waits_s;
        } rows[] = { { false, false, 1, RULE_LIMIT_S },
                     { true, true, 1, RULE_LIMIT_S },
                     { true, false, 0, RULE_LIMIT_S },
                     { true, false, 1, 0 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(world_done)
                struct world w = begin((struct rule_application){ .wanted = 9,
                                                                  .pods = 9,
                                                                  .ready = 8,
                                                                  .here = 1,
                                                                  .unschedulable = rows[i].unschedulable });

                add_return(&w, NOW_S)->ready_before = 9;
                w.facts.record.v[RETURNED_SLOT].removal = rows[i].removal;
                w.facts.node_away = rows[i].node_away;
                assert_int_equal(ask_after(&w, 0), rows[i].waits_s);
        }
}

static void test_an_application_without_volumes_is_awaited_only_for_its_majority(void **state) {
        static const struct {
                bool stateful;
                int64_t wanted, ready, here, waits_s;
        } rows[] = { { false, 3, 2, 1, RULE_LIMIT_S },
                     { false, 4, 3, 1, RULE_LIMIT_S },
                     { false, 5, 4, 2, RULE_LIMIT_S },
                     { false, 5, 4, 1, 0 },
                     { true, 5, 4, 1, RULE_LIMIT_S },
                     { false, 3, 3, 2, 0 },
                     { false, 3, 1, 0, 0 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(world_done)
                struct world w = begin((struct rule_application){ .stateful = rows[i].stateful,
                                                                  .wanted = rows[i].wanted,
                                                                  .pods = rows[i].wanted,
                                                                  .ready = rows[i].ready,
                                                                  .here = rows[i].here,
                                                                  .unready_here = !rows[i].here });

                w.app->missing[REPLICA_DOWN].since_s = NOW_S;
                assert_int_equal(ask_after(&w, 0), rows[i].waits_s);
        }
}

static void test_only_a_quota_shortens_the_wait_for_an_evicted_replica(void **state) {
        static const struct {
                bool over_quota;
                int64_t ready, waits_s;
        } rows[] = { { false, 2, RULE_LIMIT_S }, { true, 2, RULE_DOUBT_S }, { true, 1, RULE_LIMIT_S } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(world_done)
                struct world w = begin((struct rule_application){ .wanted = 3,
                                                                  .pods = 2,
                                                                  .ready = rows[i].ready,
                                                                  .here = 1,
                                                                  .over_quota = rows[i].over_quota });

                add_return(&w, NOW_S);
                assert_int_equal(ask_after(&w, 0), rows[i].waits_s);
        }
}

static void test_a_broken_application_gets_its_seconds_once(void **state) {
        CLEANUP(world_done)
        struct world w = begin(
                (struct rule_application){ .stateful = true, .wanted = 3, .pods = 2, .unready_here = 1 });

        (void)state;
        assert_int_equal(ask_after(&w, 0), RULE_DOUBT_S);
        w.app->missing[REPLICA_DOWN].since_s = w.facts.now_s + 5;
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S - 5);
        /* Without a readiness probe, the pod is ready until it crashes again. */
        w.app->missing[REPLICA_DOWN].since_s = 0;
        w.app->ready = 1;
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S - 10);
        w.app->ready = 0;
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S - 15);
        /* It has recovered, and has a majority to lose. */
        w.app->ready = 2;
        assert_int_equal(ask_after(&w, 1), RULE_DOUBT_S);
}

static void test_a_change_of_one_application_gives_no_time_to_another(void **state) {
        CLEANUP(world_done)
        struct world w = begin(
                (struct rule_application){ .stateful = true, .wanted = 3, .pods = 2, .ready = 2, .here = 1 });
        struct rule_application *other = survey_table_ensure(&w.facts.applications, "other", sizeof *other);

        (void)state;
        assert_non_null(other);
        *other = (struct rule_application){ .id.name = "other",
                                            .stateful = true,
                                            .listed = true,
                                            .wanted = 5,
                                            .pods = 5,
                                            .ready = 3,
                                            .here = 1 };
        assert_int_equal(ask_after(&w, 0), RULE_DOUBT_S);
        other->ready = 4;
        assert_int_equal(ask_after(&w, 5), RULE_DOUBT_S - 5);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_an_operator_gets_its_time_by_the_own_clock),
                cmocka_unit_test(test_a_surplus_pod_may_be_the_last_that_serves),
                cmocka_unit_test(test_only_a_change_moves_the_deadline),
                cmocka_unit_test(test_a_deleted_pod_of_an_operator_is_awaited),
                cmocka_unit_test(test_only_a_departure_restarts_the_limit),
                cmocka_unit_test(test_a_recovering_replica_does_not_replace_a_taken_one),
                cmocka_unit_test(test_a_pod_that_cannot_be_scheduled_is_awaited_only_if_it_may_fit),
                cmocka_unit_test(test_an_application_without_volumes_is_awaited_only_for_its_majority),
                cmocka_unit_test(test_only_a_quota_shortens_the_wait_for_an_evicted_replica),
                cmocka_unit_test(test_a_broken_application_gets_its_seconds_once),
                cmocka_unit_test(test_a_change_of_one_application_gives_no_time_to_another),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
