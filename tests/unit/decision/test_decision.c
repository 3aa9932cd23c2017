/* The successor's conditions, one at a time. tests/sim/decision_sim.c has the histories. */
#include "agent/base/util/macros.h"
#include "agent/failover/decision/standing.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS(n) ((uint64_t)(n) * 1000)
#define NOW   MS(10000)
enum { TIMEOUT_US = 500000, NONCE = 7 };

struct holder {
        struct health health;
        struct exchange exchange;
        struct standing standing;
};

/* Its API server has just failed, and n peers have passed that check on request. */
static void setup(struct holder *h, enum health_outcome fault, size_t n) {
        const struct health_params p = { .enabled = { true }, .fall = 1, .timeout_us = { TIMEOUT_US } };
        const struct exchange_check good = { true, true, VRRP_HEALTHY, HEALTH_OK, 1, 0, TIMEOUT_US / 2 - 1 };

        *h = (struct holder){ .exchange = { .self = 1, .n = n } };
        health_init(&h->health, &p, 1);
        health_report(&h->health, HEALTH_API_SERVER, HEALTH_OK, HEALTH_FAULT_NONE, "", 1);
        health_gate(&h->health, true, 1);
        health_report(&h->health, HEALTH_API_SERVER, fault, HEALTH_FAULT_NONE, "", NOW);
        for (size_t i = 0; i < n; i++)
                h->exchange.peer[i] = (struct exchange_peer){
                        .id = 2 + i, .seen = true, .last_us = NOW, .answers = NONCE, .answer.check = { good }
                };
}

static struct decision decide(struct holder *h, uint64_t now_us) {
        standing_update(&h->standing, &h->health, &h->exchange, NONCE, now_us);
        return decision_make(&h->standing.facts, now_us);
}

#define EXPECT_STAY(flaw, why)                                                                               \
        do {                                                                                                 \
                setup(&h, HEALTH_TIMEOUT, 1);                                                                \
                (flaw);                                                                                      \
                assert_int_equal(decide(&h, NOW).successor, 0);                                              \
                assert_int_equal(decide(&h, NOW).reason, why);                                               \
        } while (0)

static void test_one_flaw_rules_a_successor_out(void **state) {
        struct holder h;
        struct exchange_peer *p = h.exchange.peer;

        (void)state;
        setup(&h, HEALTH_TIMEOUT, 1);
        assert_int_equal(decide(&h, NOW).successor, 2);
        EXPECT_STAY(p->answers--, STAY_MEASURING);
        EXPECT_STAY(p->answer.check->fresh = false, STAY_MEASURING);
        EXPECT_STAY(p->answer.check->enabled = false, STAY_MEASURING);
        EXPECT_STAY(p->answer.check->last = HEALTH_ERROR, STAY_MEASURING);
        EXPECT_STAY(p->answer.check->took_us++, STAY_MEASURING);
        EXPECT_STAY(p->report.rank = RANK_MAY_NOT_SERVE, STAY_NONE_BETTER);
        EXPECT_STAY(p->report.standby = true, STAY_NONE_BETTER);
        EXPECT_STAY(p->report.witness = true, STAY_NONE_BETTER);
        EXPECT_STAY(p->last_us = 0, STAY_NONE_BETTER);
        EXPECT_STAY(health_moved(&h.health, NOW), STAY_DAMPED);
}

static void test_an_error_must_last(void **state) {
        struct holder h;

        (void)state;
        setup(&h, HEALTH_ERROR, 1);
        assert_int_equal(decide(&h, NOW).reason, STAY_CONFIRMING);
        assert_int_equal(decide(&h, NOW).deadline_us, NOW + MS(3000));
}

static void test_the_best_candidate_gets_time_to_answer(void **state) {
        struct holder h;

        (void)state;
        setup(&h, HEALTH_TIMEOUT, 2);
        h.standing.facts.gathered_us = NOW + MS(50);
        assert_int_equal(decide(&h, NOW).successor, 3);
        h.exchange.peer[1].answers = 0;
        assert_int_equal(decide(&h, NOW).deadline_us, NOW + MS(50));
        assert_int_equal(decide(&h, NOW + MS(50)).successor, 2);
        h.exchange.peer[1].answers = NONCE;
        h.exchange.peer[1].answer.check->last = HEALTH_ERROR;
        assert_int_equal(decide(&h, NOW).successor, 2);
}

static void test_a_slightly_later_proof_does_not_change_the_successor(void **state) {
        struct decision_facts f = {
                .rank = RANK_NOT_SERVING,
                .since_us[CAUSE_REJECTS] = NOW,
                .candidates = { { .id = 2, .priority = 200, .since_us[PROOF_QUICK] = NOW + MS(10) },
                                { .id = 3, .priority = 100, .since_us[PROOF_QUICK] = NOW } },
                .n = 2,
        };
        const uint64_t due_us = NOW + MS(2500);

        (void)state;
        assert_int_equal(decision_make(&f, due_us - 1).successor, 0);
        assert_int_equal(decision_make(&f, due_us).successor, 2);
        f.candidates[0].since_us[PROOF_QUICK] = NOW + MS(500);
        assert_int_equal(decision_make(&f, due_us).successor, 3);
}

static void test_older_release_is_ranked_by_its_checks(void **state) {
        struct exchange_report r = { .class = VRRP_DEGRADED, .check[HEALTH_ETCD].enabled = true };

        (void)state;
        assert_int_equal(exchange_implied_rank(&r), RANK_IMPAIRED);
        r.check[HEALTH_ETCD].class = VRRP_DEGRADED;
        assert_int_equal(exchange_implied_rank(&r), RANK_MAY_NOT_SERVE);
        r.class = VRRP_FAILED; /* it may have another cluster's data */
        assert_int_equal(exchange_implied_rank(&r), RANK_NOT_ELIGIBLE);
}

static void test_operator_may_leave_a_hung_holder_for_an_impaired_master(void **state) {
        struct holder h;

        (void)state;
        setup(&h, HEALTH_TIMEOUT, 2);
        h.exchange.peer[0].report = (struct exchange_report){ .class = VRRP_DEGRADED, .rank = RANK_IMPAIRED };
        h.exchange.peer[1].report.rank = RANK_NOT_SERVING;
        assert_int_equal(decide(&h, NOW).successor, 2);
        assert_ptr_equal(decision_target(&h.standing.facts, 0, false), &h.standing.facts.candidates[0]);
        assert_non_null(decision_target(&h.standing.facts, 2, false));
        assert_null(decision_target(&h.standing.facts, 3, false));
        assert_non_null(decision_target(&h.standing.facts, 3, true));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_one_flaw_rules_a_successor_out),
                cmocka_unit_test(test_an_error_must_last),
                cmocka_unit_test(test_the_best_candidate_gets_time_to_answer),
                cmocka_unit_test(test_a_slightly_later_proof_does_not_change_the_successor),
                cmocka_unit_test(test_older_release_is_ranked_by_its_checks),
                cmocka_unit_test(test_operator_may_leave_a_hung_holder_for_an_impaired_master),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
