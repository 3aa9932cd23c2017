/* The takeover checks, from the members' reports to the verdict. */
#include "agent/base/util/macros.h"
#include "agent/failover/status/verdict.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { MASTERS = 5 };

struct world { /* the masters n0, n1, ... have the IDs 1, 2, ... */
        struct takeover takeover;
        struct takeover_report reports[MASTERS];
        bool old_release[MASTERS];
        struct status_cluster cluster;
        struct status_verdict verdict;
};

static void setup(struct world *w, size_t n) {
        *w = (struct world){ .takeover = { .list.n = n, .election_port = 7644 },
                             .cluster = { .n = n,
                                          .kubernetes = true,
                                          .complete = true,
                                          .has_vip = true,
                                          .majority_election = true } };
        w->cluster.facts = facts_all(fact_good());
        for (size_t i = 0; i < n; i++) {
                struct vrrp_list_member *m = &w->takeover.list.v[i];

                m->id = i + 1;
                snprintf(m->name, sizeof m->name, "n%zu", i);
                w->takeover.members[i].reachable = true;
                w->reports[i] = (struct takeover_report){ .ports = { 2380, 6443 }, .vips = 7 };
                w->cluster.masters[i] = (struct status_master){
                        .name = m->name, .reason = "", .vip_member = true, .health = STATUS_HEALTHY
                };
        }
}

static void block(struct world *w, size_t from, size_t to, enum takeover_kind kind) {
        struct takeover_report *r = &w->reports[from];

        r->blocked[r->n_blocked++] = (struct takeover_blocked){ to + 1, (uint8_t)(1U << kind) };
}

static int tolerance_after(struct world *w, int rounds) {
        for (; rounds > 0; rounds--) {
                for (size_t i = 0; i < w->cluster.n; i++)
                        if (!w->old_release[i])
                                takeover_store(&w->takeover, i + 1, &w->reports[i]);
                takeover_judge(&w->takeover);
        }
        w->cluster.takeover = w->takeover.problems;
        status_verdict(&w->cluster, &w->verdict);
        return w->verdict.tolerance;
}

static void test_only_a_lasting_fault_counts(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        block(&w, 1, 2, TAKEOVER_ETCD);
        assert_int_equal(tolerance_after(&w, TAKEOVER_HOLD_ROUNDS - 1), 1);
        assert_int_equal(tolerance_after(&w, 1), 0);
        assert_string_equal(
                w.verdict.line,
                "Control plane is degraded and might not tolerate the failure of a master: n1 cannot connect "
                "to etcd on n2 (TCP port 2380). Check the firewalls of both, and the network between them.");
        assert_int_equal(tolerance_after(&w, 300), 0);
        w.reports[1].n_blocked = 0;
        assert_int_equal(tolerance_after(&w, 1), 1);
}

static void test_no_false_alarm(void **state) {
        struct world w;

        (void)state;
        setup(&w, 5);
        block(&w, 0, 1, TAKEOVER_API);
        w.reports[1].ports[TAKEOVER_API] = 0; /* its server is down */
        block(&w, 0, 2, TAKEOVER_ELECTION);
        w.takeover.members[2].reachable = false;
        block(&w, 3, 4, TAKEOVER_ETCD);
        tolerance_after(&w, 1);
        w.old_release[3] = true; /* a downgrade */
        tolerance_after(&w, TAKEOVER_HOLD_ROUNDS * 2);
        assert_int_equal(w.takeover.problems.n, 0);
}

static void test_spare_masters_do_not_make_up_for_a_bad_successor(void **state) {
        struct world w;

        (void)state;
        setup(&w, 5);
        block(&w, 0, 1, TAKEOVER_API);
        assert_int_equal(tolerance_after(&w, TAKEOVER_HOLD_ROUNDS), 0);
        w.cluster.masters[1].standby = true;
        assert_int_equal(tolerance_after(&w, 1), 2);
        snprintf(w.reports[2].not_ready, TAKEOVER_REASON, "/readyz: etcd failed");
        assert_int_equal(tolerance_after(&w, TAKEOVER_HOLD_ROUNDS), 0);
}

/* Sets what n0 and the others get from the API server of n0. */
static void set_answers(struct world *w, enum takeover_answer own, enum takeover_answer others) {
        for (size_t i = 0; i < w->cluster.n; i++)
                w->reports[i].answers = (struct takeover_answers){ .present = true,
                                                                   .nodes = { { 1, i ? others : own } },
                                                                   .n_nodes = 1 };
        tolerance_after(w, TAKEOVER_HOLD_ROUNDS);
}

static void test_lost_packets_differ_from_a_hang_and_a_firewall(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        set_answers(&w, TAKEOVER_ANSWER_QUICK, TAKEOVER_ANSWER_TIMEOUT);
        assert_true(takeover_loses_packets(&w.takeover, 0));
        set_answers(&w, TAKEOVER_ANSWER_TIMEOUT, TAKEOVER_ANSWER_TIMEOUT);
        assert_false(takeover_loses_packets(&w.takeover, 0));
        block(&w, 1, 0, TAKEOVER_API);
        block(&w, 2, 0, TAKEOVER_API);
        set_answers(&w, TAKEOVER_ANSWER_QUICK, TAKEOVER_ANSWER_TIMEOUT);
        assert_false(takeover_loses_packets(&w.takeover, 0));
}

static void test_advice_follows_the_answer_and_not_the_text(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        snprintf(w.reports[0].not_ready, TAKEOVER_REASON, "/readyz: certificate-controller failed");
        set_answers(&w, TAKEOVER_ANSWER_NOT_READY, TAKEOVER_ANSWER_NOT_READY);
        assert_non_null(strstr(w.verdict.line, "triarch logs"));
        snprintf(w.reports[0].not_ready, TAKEOVER_REASON, "any text");
        set_answers(&w, TAKEOVER_ANSWER_UNTRUSTED, TAKEOVER_ANSWER_UNTRUSTED);
        assert_non_null(strstr(w.verdict.line, "triarch certs"));
}

static void test_vips_may_differ_only_in_a_rollout(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        w.reports[2].vips++;
        assert_int_equal(tolerance_after(&w, TAKEOVER_HOLD_ROUNDS), 0);
        w.cluster.rollout_running = true;
        assert_int_equal(tolerance_after(&w, 1), 1);
        assert_true(w.verdict.healthy);
}

/* Tells whether a majority of the masters is alive and fully connected. All arguments are bit sets. */
static bool has_quorum(const unsigned blocked[MASTERS], unsigned alive) {
        for (unsigned set = alive; set; set = (set - 1) & alive) {
                bool connected = true;

                for (size_t i = 0; i < MASTERS; i++)
                        connected &= !(set >> i & 1) || !(blocked[i] & set);
                if (connected && __builtin_popcount(set) > MASTERS / 2)
                        return true;
        }
        return false;
}

static void test_tolerance_holds_for_any_blocked_paths(void **state) {
        struct world w;

        (void)state;
        for (unsigned paths = 0; paths < 1U << MASTERS * (MASTERS - 1) / 2; paths++) {
                unsigned blocked[MASTERS] = { 0 }, rest = paths;
                int tolerance;

                setup(&w, MASTERS);
                for (size_t i = 0; i < MASTERS; i++)
                        for (size_t j = 0; j < i; j++, rest >>= 1)
                                if (rest & 1) {
                                        block(&w, i, j, TAKEOVER_ELECTION);
                                        blocked[i] |= 1U << j;
                                }
                tolerance = tolerance_after(&w, TAKEOVER_HOLD_ROUNDS);
                if (__builtin_popcount(paths) == 1)
                        assert_int_equal(tolerance, 1);
                for (unsigned alive = 0; tolerance > 0 && alive < 1U << MASTERS; alive++)
                        if (__builtin_popcount(alive) == MASTERS - tolerance)
                                assert_true(has_quorum(blocked, alive));
        }
}

static void test_wire_format_is_stable(void **state) {
        static const uint8_t message[] =
                "\1\13\0\0\0\0\0\0\0\0\x09\x4c\x19\x2b\1\2\3\4\1\0\0\0\0\0\0\0\2\4\2no";
        const struct takeover_report report = {
                { 2380, 6443 }, 0x01020304, { { 2, 1U << TAKEOVER_ELECTION } }, 1, "no", { 0 }, 0, { 0 }
        };
        uint8_t buf[TAKEOVER_MESSAGE_MAX];
        struct takeover_report decoded;

        (void)state;
        assert_int_equal(takeover_encode(&report, buf), sizeof message - 1);
        assert_memory_equal(buf, message, sizeof message - 1);
        for (size_t size = 0; size <= sizeof message; size++)
                assert_int_equal(takeover_decode(message, size, &decoded), size >= sizeof message - 1);
        assert_int_equal(takeover_checksum('f', &(struct vrrp_ip){ AF_INET, "ooba" }), 0x39aaa18a);
}

static void test_answers_follow_the_released_message(void **state) {
        static const uint8_t answers[] = "\0\0\0\0\0\0\0\3\4\1\0\0\0\0\0\0\0\2\x08";
        struct takeover_report report = { .not_ready = "no" }, decoded;
        uint8_t buf[TAKEOVER_MESSAGE_MAX];
        const size_t released = takeover_encode(&report, buf);
        size_t size;

        (void)state;
        report.answers = (struct takeover_answers){
                true, 3, TAKEOVER_ANSWER_TIMEOUT, { { 2, TAKEOVER_ANSWER_UNTRUSTED } }, 1
        };
        size = takeover_encode(&report, buf);
        assert_int_equal(size, released + sizeof answers - 1);
        assert_memory_equal(buf + released, answers, sizeof answers - 1);
        for (size_t cut = released; cut <= size; cut++) {
                assert_true(takeover_decode(buf, cut, &decoded));
                assert_int_equal(decoded.answers.present, cut == size);
        }
        buf[size - 1] = TAKEOVER_ANSWERS; /* from a newer release */
        assert_true(takeover_decode(buf, size, &decoded));
        assert_int_equal(decoded.answers.nodes[0].answer, TAKEOVER_ANSWER_NONE);
}

static void test_roles_end_the_message(void **state) {
        struct takeover_report report = { .roles = { true, true, ROLE_FAULT_DISK, .fsync_ms = 700 } },
                               decoded = { 0 };
        uint8_t buf[TAKEOVER_MESSAGE_MAX];

        (void)state;
        for (int probes = 0; probes <= 1; probes++) {
                size_t size;

                report.answers.present = probes;
                size = takeover_encode(&report, buf);
                assert_memory_equal(buf + size - 5, "\0\3\4\2\xbc", 5);
                for (size_t cut = size - 5; cut <= size; cut++) {
                        assert_true(takeover_decode(buf, cut, &decoded));
                        assert_int_equal(decoded.answers.present, probes);
                        assert_int_equal(decoded.roles.fault,
                                         cut == size ? ROLE_FAULT_DISK : ROLE_FAULT_NONE);
                }
                assert_true(decoded.roles.leads && decoded.roles.withdrew && decoded.roles.fsync_ms == 700);
        }
        report.roles = (struct takeover_roles){ .reads = TAKEOVER_READS_STALL, .stuck = true };
        assert_true(takeover_decode(buf, takeover_encode(&report, buf), &decoded));
        assert_true(decoded.roles.reads == TAKEOVER_READS_STALL && decoded.roles.stuck &&
                    !decoded.roles.leads);
}

/* Sets what a member gets from the holder n0, on its node IP and through the VIP. */
static void answer(struct world *w, size_t from, enum takeover_answer a) {
        w->takeover.holder = 1;
        w->reports[from].answers = (struct takeover_answers){ true, 1, a, { { 1, a } }, 1 };
}

static void test_unusable_vip_is_an_outage(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        answer(&w, 0, TAKEOVER_ANSWER_READY);
        answer(&w, 1, TAKEOVER_ANSWER_TIMEOUT);
        answer(&w, 2, TAKEOVER_ANSWER_READY);
        assert_int_equal(tolerance_after(&w, TAKEOVER_HOLD_ROUNDS), 0);
        assert_false(w.verdict.unavailable);
        assert_non_null(strstr(w.verdict.line, "n1 cannot use the API server on n0 (requests time out)"));
        answer(&w, 2, TAKEOVER_ANSWER_TIMEOUT);
        tolerance_after(&w, TAKEOVER_VIP_ROUNDS);
        assert_true(w.verdict.unavailable);
        assert_string_equal(
                w.verdict.line,
                "Control plane is unavailable from this master: clients cannot use the API server "
                "through the VIP on n0 (requests time out). Check the firewalls and the MTU. To try "
                "another master, run `triarch vip move`.");
        for (int listens = 0; listens < 2; listens++) { /* a server that starts */
                struct world starting = w;

                answer(&starting, 0, listens ? TAKEOVER_ANSWER_READY : TAKEOVER_ANSWER_NONE);
                for (size_t i = 1; i < 3; i++)
                        answer(&starting, i, listens ? TAKEOVER_ANSWER_NOT_READY : TAKEOVER_ANSWER_REFUSED);
                tolerance_after(&starting, 1);
                assert_non_null(strstr(starting.verdict.line, "). If the API server is starting, wait"));
        }
        answer(&w, 0, TAKEOVER_ANSWER_TIMEOUT); /* it hangs, so the network is not at fault */
        tolerance_after(&w, 1);
        assert_non_null(strstr(w.verdict.line,
                               "(requests time out). Run `triarch logs --node n0 kube-apiserver etcd`."));
        w.takeover.holder = 2; /* the outage stands until a member has used the new holder */
        tolerance_after(&w, 1);
        assert_true(w.verdict.unavailable);
        w.reports[0].answers.holder = 2;
        w.reports[0].answers.vip = TAKEOVER_ANSWER_READY;
        tolerance_after(&w, 1);
        assert_false(w.verdict.unavailable);
}

static void test_single_master_judges_itself(void **state) {
        struct world w;

        (void)state;
        setup(&w, 1);
        answer(&w, 0, TAKEOVER_ANSWER_UNTRUSTED);
        tolerance_after(&w, TAKEOVER_VIP_ROUNDS);
        assert_true(w.verdict.unavailable);
}

static void test_older_release_votes_with_its_handshake(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        answer(&w, 0, TAKEOVER_ANSWER_READY);
        answer(&w, 1, TAKEOVER_ANSWER_TIMEOUT);
        tolerance_after(&w, 1);
        assert_false(takeover_votes(&w.takeover, 0, TAKEOVER_BY_VIP).unusable);
        block(&w, 2, 0, TAKEOVER_API);
        tolerance_after(&w, 1);
        assert_true(takeover_votes(&w.takeover, 0, TAKEOVER_BY_VIP).unusable);
        w.reports[2].vips++; /* it expects another VIP */
        tolerance_after(&w, 1);
        assert_false(takeover_votes(&w.takeover, 0, TAKEOVER_BY_VIP).unusable);
}

static void test_outdated_failures_do_not_end_the_load_balancing(void **state) {
        struct world w;

        (void)state;
        setup(&w, 3);
        block(&w, 1, 0, TAKEOVER_API);
        tolerance_after(&w, 2);
        assert_false(takeover_cannot_forward(&w.takeover, 1, 0));
        tolerance_after(&w, TAKEOVER_HOLD_ROUNDS);
        assert_true(takeover_cannot_forward(&w.takeover, 1, 0));

        setup(&w, 3);
        answer(&w, 0, TAKEOVER_ANSWER_REFUSED);
        answer(&w, 1, TAKEOVER_ANSWER_NONE);
        tolerance_after(&w, 1);
        assert_true(takeover_cannot_forward(&w.takeover, 1, 0));
        w.reports[0].ports[TAKEOVER_API] = 0; /* it was down a round ago */
        tolerance_after(&w, 1);
        assert_false(takeover_cannot_forward(&w.takeover, 1, 0));
}

static void test_default_route_is_missing_only_if_most_have_one(void **state) {
        uint8_t buf[TAKEOVER_MESSAGE_MAX];
        struct world w;

        (void)state;
        setup(&w, 3);
        for (size_t i = 1; i < 3; i++) {
                assert_int_equal(takeover_missing_routes(&w.takeover, 0), 0);
                w.reports[i].routes = TAKEOVER_ROUTE_IPV6;
                w.reports[i].answers.present = i == 1;
                assert_true(takeover_decode(buf, takeover_encode(&w.reports[i], buf), &w.reports[i]));
                tolerance_after(&w, 1);
        }
        assert_int_equal(takeover_missing_routes(&w.takeover, 0), TAKEOVER_ROUTE_IPV6);
        assert_int_equal(takeover_missing_routes(&w.takeover, 1), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_lasting_fault_counts),
                cmocka_unit_test(test_outdated_failures_do_not_end_the_load_balancing),
                cmocka_unit_test(test_default_route_is_missing_only_if_most_have_one),
                cmocka_unit_test(test_no_false_alarm),
                cmocka_unit_test(test_lost_packets_differ_from_a_hang_and_a_firewall),
                cmocka_unit_test(test_advice_follows_the_answer_and_not_the_text),
                cmocka_unit_test(test_spare_masters_do_not_make_up_for_a_bad_successor),
                cmocka_unit_test(test_vips_may_differ_only_in_a_rollout),
                cmocka_unit_test(test_tolerance_holds_for_any_blocked_paths),
                cmocka_unit_test(test_wire_format_is_stable),
                cmocka_unit_test(test_answers_follow_the_released_message),
                cmocka_unit_test(test_roles_end_the_message),
                cmocka_unit_test(test_unusable_vip_is_an_outage),
                cmocka_unit_test(test_single_master_judges_itself),
                cmocka_unit_test(test_older_release_votes_with_its_handshake),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
