/* What a master tells about its upkeep: as text and back, and how it follows the journal; and which restart
 * is due. */
#include "agent/lifecycle/maintenance/node_state.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define DAY INT64_C(86400)

static struct lock_journal journal(enum lock_phase phase, enum lock_outcome outcome) {
        return (struct lock_journal){ .phase = phase,
                                      .outcome = outcome,
                                      .due = { .step = LOCK_STEP_COMMAND, .change = "command reboot" } };
}

static void step(struct node_state *s, enum lock_phase from, enum lock_phase to, enum lock_outcome outcome,
                 int64_t now_s) {
        const struct lock_journal a = journal(from, outcome), b = journal(to, LOCK_OPEN);

        node_state_step(s, &a, &b, (struct command_result){ 0 }, now_s);
}

static void test_follows_the_journal(void **state) {
        struct node_state s = { .gap_us = -1 };

        (void)state;
        step(&s, LOCK_IDLE, LOCK_ASKING, LOCK_OPEN, 100);
        assert_string_equal(s.change, "command reboot");
        step(&s, LOCK_ASKING, LOCK_IDLE, LOCK_OPEN, 101); /* given back: nothing was done */
        assert_int_equal(s.n_done, 0);
        assert_string_equal(s.change, "");
        for (int64_t i = 1; i <= NODE_STATE_DONE + 2; i++) {
                s.gap_us = i;
                step(&s, LOCK_READY, LOCK_BEGUN, LOCK_OPEN, 1000 * i);
                step(&s, LOCK_BEGUN, LOCK_VERIFYING, LOCK_OPEN, 1000 * i + 1);
                assert_int_equal(s.began_s, 1000 * i);
                step(&s, LOCK_ENDING, LOCK_IDLE, LOCK_VERIFIED, 1000 * i + 2);
                assert_int_equal(s.began_s, 0);
        }
        assert_int_equal(s.n_done, NODE_STATE_DONE);
        assert_int_equal(s.done[0].ended_s, 1000 * (NODE_STATE_DONE + 2) + 2);
        assert_int_equal(s.done[0].gap_us, NODE_STATE_DONE + 2);
        assert_int_equal(s.done[NODE_STATE_DONE - 1].began_s, 3000);
        assert_string_equal(s.done[0].outcome, "well");
        assert_int_equal(s.gap_us, -1);
}

static void test_as_text_and_back(void **state) {
        struct node_state s = { .at_s = 5,
                                .phase = "proving",
                                .change = "c",
                                .why = "w \"",
                                .began_s = 4,
                                .gap_us = 7 },
                          back;
        CLEANUP(freep) char *text = NULL, *again = NULL;

        (void)state;
        s.n_due = 1;
        snprintf(s.due[0].what, sizeof s.due[0].what, "%s", "restart");
        s.due[0].at_s = 99;
        s.n_done = 2;
        s.done[1] = (struct node_done){ "a", "well", 1, 2, -1, { COMMAND_EXITED, 100, true } };
        text = node_state_render(&s);
        assert_int_equal(node_state_parse(text, strlen(text), &back), 0);
        again = node_state_render(&back);
        assert_string_equal(text, again);
        assert_int_equal(back.done[1].gap_us, -1);
        assert_int_equal(node_state_parse("{}", 2, &back), -EBADMSG);
        assert_int_equal(node_state_parse("{\"format\": 2}", 13, &back), -EPROTO);
}

static void test_restarts(void **state) {
        struct restart list[RESTARTS] = {
                { LOCK_STEP_CONTROLLER_MANAGER, "kube-controller-manager", 1000 * DAY, INT64_MAX, INT64_MAX },
                { LOCK_STEP_SCHEDULER, "kube-scheduler", 1000 * DAY, 1100 * DAY, INT64_MAX },
                { LOCK_STEP_APISERVER, "kube-apiserver", 1000 * DAY, restart_api_due("host1", 1000 * DAY),
                  1365 * DAY },
                { LOCK_STEP_ETCD, "etcd", 1000 * DAY, INT64_MAX, INT64_MAX },
        };
        struct lock_due due;

        (void)state;
        for (char name[] = "host1"; name[4] <= '9';
             name[4]++) { /* some weeks apart, and months before a year */
                assert_true(restart_api_due(name, 0) >= 270 * DAY);
                assert_true(restart_api_due(name, 0) < 315 * DAY);
        }
        restart_plan(list, 1099 * DAY, &due);
        assert_int_equal(due.step, LOCK_STEP_NONE);
        restart_plan(list, 1101 * DAY, &due);
        assert_int_equal(due.step, LOCK_STEP_SCHEDULER);
        assert_string_equal(due.change, "kube-scheduler of 1973-01-05");
        assert_true(restart_is_early(list, LOCK_STEP_SCHEDULER, 1099 * DAY));
        assert_false(restart_is_early(list, LOCK_STEP_SCHEDULER, 1101 * DAY));
        assert_false(restart_is_early(list, LOCK_STEP_DEFRAGMENT, 1099 * DAY));
        list[1].due_s = INT64_MAX;
        restart_plan(list, 1320 * DAY, &due);
        assert_int_equal(due.step, LOCK_STEP_APISERVER);
        assert_false(due.last_week);
        restart_plan(list, 1359 * DAY, &due);
        assert_true(due.last_week);
}

static void assert_progress(const struct lock_state *t, const struct lock_facts *f, const char *want) {
        struct node_state s = { .request = request_step_of(&t->journal, f->step.effect),
                                .verified_s = request_step_verified_at(t, f) };
        CLEANUP(freep) char *stored = node_state_render(&s);
        struct step_progress p;
        char text[STEP_TEXT];

        assert_int_equal(node_state_parse(stored, strlen(stored), &s), 0);
        node_state_progress(&s, "a", f->wall_s + 10, &p);
        assert_string_equal(p.step ? step_progress_text(&p, text) : "", want);
}

static void test_progress_of_a_maintenance(void **state) {
        struct lock_state t = { .journal = { .phase = LOCK_BEGUN, .due.step = LOCK_STEP_COMMAND } };
        struct lock_facts f = { .now_us = 500000000, .wall_s = 1000, .step.effect = LOCK_NOT_DONE };

        (void)state;
        assert_progress(&t, &f, "a: step 2 of 4, about 2 min left: move the VIP and pods to other nodes");
        f.step.effect = LOCK_RUNNING;
        assert_progress(&t, &f, "a: step 3 of 4: run the command or the manual work");
        t.journal.phase = LOCK_VERIFYING;
        assert_progress(&t, &f,
                        "a: step 4 of 4, about 2 min left: verify this master, then release the lock");
        t.steady_us = f.now_us - 70000000;
        assert_progress(&t, &f, "a: step 4 of 4, about 40 s left: verify this master, then release the lock");
        t.journal.due.step = LOCK_STEP_ETCD;
        assert_progress(&t, &f, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_follows_the_journal),
                cmocka_unit_test(test_as_text_and_back),
                cmocka_unit_test(test_restarts),
                cmocka_unit_test(test_progress_of_a_maintenance),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
