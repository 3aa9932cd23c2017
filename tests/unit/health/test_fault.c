/* The fault codes, from a probe's result through the wire to another master's verdict. */
#include "agent/base/util/macros.h"
#include "agent/failover/health/exchange.h"
#include "agent/failover/status/verdict.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_unknown_code(void **state) {
        static const struct {
                const char *reason;
                enum health_fault fault;
        } cases[] = {
                { "", HEALTH_FAULT_NONE },
                { "all checks pass", HEALTH_FAULT_NONE },
                { "clock: not synchronized", HEALTH_FAULT_CLOCK },
                { "kubelet: returned HTTP 500: etcd: slow disk", HEALTH_FAULT_KUBELET },
                { "etcd: slow disk: fsync takes 301 ms, but 2 ms on most members", HEALTH_FAULT_ETCD },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                assert_int_equal(health_fault_read("", cases[i].reason), cases[i].fault);
                assert_int_equal(health_fault_read("ofANewerRelease", cases[i].reason), cases[i].fault);
                for (enum health_fault f = 0; f < HEALTH_FAULTS; f++)
                        assert_int_equal(health_fault_read(health_fault_name(f), cases[i].reason), f);
        }
        for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                assert_string_equal(health_fault_name(health_fault_of(c)), health_check_name(c));
}

static void test_code_changes_with_the_reason(void **state) {
        static const struct {
                enum health_outcome outcome;
                enum health_fault code, expected;
        } results[] = {
                { HEALTH_OK, HEALTH_FAULT_NONE, HEALTH_FAULT_NONE },
                { HEALTH_ERROR, HEALTH_FAULT_SLOW_DISK, HEALTH_FAULT_NONE }, /* not confirmed yet */
                { HEALTH_ERROR, HEALTH_FAULT_SLOW_DISK, HEALTH_FAULT_SLOW_DISK },
                { HEALTH_REFUSED, HEALTH_FAULT_NONE, HEALTH_FAULT_ETCD },
                { HEALTH_ERROR, HEALTH_FAULT_SLOW_DISK, HEALTH_FAULT_SLOW_DISK },
                { HEALTH_OK, HEALTH_FAULT_NONE, HEALTH_FAULT_SLOW_DISK }, /* the hold time */
                { HEALTH_OK, HEALTH_FAULT_NONE, HEALTH_FAULT_NONE },
        };
        struct health h;

        (void)state;
        health_init(&h, &(struct health_params){ .enabled[HEALTH_ETCD] = true }, 1);
        for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
                health_report(&h, HEALTH_ETCD, results[i].outcome, results[i].code, "any text",
                              (i + 1) * 5000000);
                assert_int_equal(h.fault, results[i].expected);
        }
}

struct wire {
        struct exchange sender, receiver;
        struct exchange_now now;
        uint8_t lost_type;
};

static void deliver(void *userdata, uint64_t dst, const uint8_t *body, size_t size) {
        struct wire *w = userdata;

        if (dst == 0 && body[1] != w->lost_type)
                exchange_receive(&w->receiver, 1, body, size, w->now);
}

static enum health_fault transmit(struct wire *w, enum health_fault fault, const char *reason,
                                  uint8_t lost_type) {
        struct exchange_report report = { .fault = fault };

        snprintf(report.reason, sizeof report.reason, "%s", reason);
        w->lost_type = lost_type;
        w->now.clock_ns++;
        exchange_send_report(&w->sender, &report, w->now);
        return w->receiver.peer[0].report.fault;
}

static void test_wire(void **state) {
        static const struct exchange_ops ops = { .send = deliver };
        struct wire w = { 0 };

        (void)state;
        exchange_init(&w.sender, 1, 1, &ops, &w);
        exchange_init(&w.receiver, 2, 1, &ops, &w);
        for (enum health_fault f = 0; f < HEALTH_FAULTS; f++)
                assert_int_equal(transmit(&w, f, "any text", 0), f);
        assert_int_equal(transmit(&w, HEALTH_FAULTS, "clock: of a newer release", 0), HEALTH_FAULT_CLOCK);
        transmit(&w, HEALTH_FAULT_SLOW_DISK, "etcd: slow", 0);
        assert_int_equal(transmit(&w, HEALTH_FAULT_SLOW_DISK, "etcd: slow", EXCHANGE_FAULT),
                         HEALTH_FAULT_SLOW_DISK);
        assert_int_equal(transmit(&w, HEALTH_FAULT_KUBELET, "kubelet: down", EXCHANGE_FAULT),
                         HEALTH_FAULT_KUBELET);
        transmit(&w, HEALTH_FAULT_LINK, "any text", EXCHANGE_REPORT);
        assert_int_equal(transmit(&w, HEALTH_FAULT_NONE, "all checks pass", 0), HEALTH_FAULT_NONE);
}

static void test_verdict_ignores_the_wording(void **state) {
        static const struct {
                enum health_fault fault;
                int tolerance;
                const char *advice;
        } cases[] = {
                { HEALTH_FAULT_NONE, 1, "No action" },
                { HEALTH_FAULT_CLOCK, 1, "`chronyc sources` on n1" },
                { HEALTH_FAULT_SLOW_DISK, 0, "--node n1 etcd" },
                { HEALTH_FAULT_UNUSABLE, 0, "triarch status -v" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct status_cluster c = {
                        .kubernetes = true, .complete = true, .has_vip = true, .majority_election = true
                };
                struct status_verdict v;

                c.facts = facts_all(fact_good());
                for (; c.n < 3; c.n++)
                        c.masters[c.n] = (struct status_master){ .name = c.n ? "other" : "n1",
                                                                 .reason = "",
                                                                 .vip_member = true,
                                                                 .health = STATUS_HEALTHY };
                status_master_health(c.masters, "healthy", cases[i].fault,
                                     "kubelet: clients cannot use `it`");
                status_verdict(&c, &v);
                assert_int_equal(v.tolerance, cases[i].tolerance);
                assert_non_null(strstr(v.line, cases[i].advice));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_unknown_code),
                cmocka_unit_test(test_code_changes_with_the_reason),
                cmocka_unit_test(test_wire),
                cmocka_unit_test(test_verdict_ignores_the_wording),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
