/* What the turn writes into etcd and onto the disk, and what it makes of texts of other releases. */
#include "agent/lifecycle/maintenance/lock_journal.h"
#include "agent/lifecycle/rollout/apply/step.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct lock_record record(void) {
        return (struct lock_record){ .number = 7,
                                     .node = "master-2",
                                     .id = UINT64_C(0xfedcba9876543210),
                                     .boot = "6f1c4d7e-4a51-4f0a-9d0a-3f0a0c1f3f10",
                                     .step = "apiserver",
                                     .stops = LOCK_STOPS_APISERVER,
                                     .since_s = 1798000000,
                                     .held = true,
                                     .failures = { { "loopback 2027", "master-1" } },
                                     .n_failures = 1 };
}

static const char text[] =
        "{\"format\":1,\"number\":7,\"node\":\"master-2\",\"id\":\"fedcba9876543210\","
        "\"boot\":\"6f1c4d7e-4a51-4f0a-9d0a-3f0a0c1f3f10\",\"step\":\"apiserver\",\"stops\":\"apiserver\","
        "\"since\":1798000000,\"held\":true,\"refuted\":[{\"change\":\"loopback "
        "2027\",\"node\":\"master-1\"}]}";

static void test_record_is_this_text(void **state) {
        struct lock_record r = record(), same;
        char out[LOCK_RECORD_MAX];

        (void)state;
        assert_int_equal(lock_record_render(&r, out, sizeof out), sizeof text - 1);
        assert_string_equal(out, text);
        assert_int_equal(lock_record_parse(text, sizeof text - 1, &same), 0);
        assert_int_equal(same.id, r.id);
        assert_int_equal(same.stops, LOCK_STOPS_APISERVER);
        assert_int_equal(lock_record_render(&same, out, sizeof out), sizeof text - 1);
        assert_string_equal(out, text);
}

static void test_largest_record_fits(void **state) {
        struct lock_record r = record();
        char out[LOCK_RECORD_MAX];

        (void)state;
        r.n_failures = LOCK_FAILURES_MAX;
        memset(r.node, '"', sizeof r.node - 1); /* each of them takes two bytes */
        for (unsigned i = 0; i < LOCK_FAILURES_MAX; i++) {
                memset(r.failures[i].change, '"', LOCK_CHANGE - 1);
                memset(r.failures[i].node, '"', NODE_NAME_SIZE - 1);
        }
        assert_true(lock_record_render(&r, out, sizeof out) > 0);
        assert_int_equal(lock_record_render(&r, out, 100), -ENOMEM);
}

static int parse(const char *from, const char *to, struct lock_record *ret) {
        char changed[1024];
        const char *at = strstr(text, from);

        assert_non_null(at);
        snprintf(changed, sizeof changed, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
        return lock_record_parse(changed, strlen(changed), ret);
}

static void test_record_of_a_later_release(void **state) {
        struct lock_record r;

        (void)state;
        assert_int_equal(parse("\"held\"", "\"why\":{\"new\":[1]},\"held\"", &r), 0);
        assert_string_equal(r.node, "master-2");
        /* What is not known may be the worst. */
        assert_int_equal(parse("\"stops\":\"apiserver\"", "\"stops\":\"rack\"", &r), 0);
        assert_int_equal(r.stops, LOCK_STOPS_MACHINE);
        assert_int_equal(parse("\"format\":1", "\"format\":2", &r), -EPROTO);
}

static void test_no_record(void **state) {
        struct lock_record r;

        (void)state;
        assert_int_equal(parse("\"number\":7", "\"number\":0", &r), -EBADMSG);
        assert_int_equal(parse("\"id\":\"fe", "\"id\":\"", &r), -EBADMSG);
        assert_int_equal(parse("\"held\":true,", "", &r), -EBADMSG);
        assert_int_equal(parse("master-1", "master\\n1", &r), -EBADMSG);
        assert_int_equal(lock_record_parse("", 0, &r), -EBADMSG);
        assert_string_equal(r.node, "");
}

static struct lock_due due_of(unsigned step) {
        struct lock_due due = { .step = LOCK_STEP_ROLLOUT, .change = "a \"b\"", .reboots = true };

        if (step < LOCK_STEP_ROLLOUT)
                due.step = (enum lock_step)step;
        else
                due.type = &step_types[step - LOCK_STEP_ROLLOUT];
        return due;
}

static void test_journal_of_each_step_and_phase(void **state) {
        (void)state;
        for (unsigned step = 0; step < LOCK_STEP_ROLLOUT + PLAN_PARTS; step++)
                for (unsigned phase = 0; phase < LOCK_UNRECOGNIZED; phase++) {
                        struct lock_journal same, j = { .phase = (enum lock_phase)phase,
                                                        .due = due_of(step),
                                                        .id = step + 1,
                                                        .boot = "b",
                                                        .outcome = LOCK_FAILED_HERE,
                                                        .tries = 2,
                                                        .standby = true,
                                                        .seen = UINT64_C(1) << 60 };
                        char out[LOCK_JOURNAL_MAX], again[LOCK_JOURNAL_MAX];
                        int n = lock_journal_render(&j, out, sizeof out);

                        assert_true(n > 0);
                        lock_journal_parse(out, (size_t)n, step_types, &same);
                        assert_int_equal(same.phase, phase);
                        assert_int_equal(same.due.step, j.due.step);
                        assert_ptr_equal(same.due.type, j.due.type);
                        assert_int_equal(same.seen, j.seen);
                        assert_int_equal(lock_journal_render(&same, again, sizeof again), n);
                        assert_string_equal(again, out);
                }
}

static void assert_strange(const char *step, const char *phase, const char *outcome, const char *word) {
        struct lock_journal j;
        char journal[1024];

        snprintf(journal, sizeof journal,
                 "{\"phase\":\"%s\",\"step\":\"%s\",\"change\":\"\",\"can_take_back\":false,\"by_command\":"
                 "true,"
                 "\"again\":false,\"reboots\":false,\"last_week\":false,\"id\":\"0000000000000001\",\"boot\":"
                 "\"\","
                 "\"outcome\":\"%s\",\"tries\":0,\"standby\":false,\"seen\":0}",
                 phase, step, outcome);
        lock_journal_parse(journal, strlen(journal), step_types, &j);
        assert_int_equal(j.phase == LOCK_UNRECOGNIZED, *word != '\0');
        assert_string_equal(j.unrecognized, word);
        assert_int_equal(lock_busy(&j), *word != '\0'); /* who knows what is under way */
}

static void test_journal_of_a_later_release(void **state) {
        struct lock_journal j;

        (void)state;
        assert_strange("etcd", "asking", "open", "");
        for (const char *const *word =
                     (const char *const[]){ "new-host", "new-credentials", "new-etcd", "new-apiserver",
                                            "new-controller-manager", "new-scheduler", "new-kubelet",
                                            "new-agent", NULL };
             *word; word++)
                assert_strange(*word, "asking", "open", "");
        assert_strange("new-kernel", "begun", "open", "new-kernel");
        assert_strange("kubelet", "begun", "open", "kubelet");
        assert_strange("etcd", "draining", "open", "draining");
        assert_strange("etcd", "ending", "postponed", "postponed");
        lock_journal_parse("{\"format\":2}", 12, step_types, &j);
        assert_int_equal(j.phase, LOCK_UNRECOGNIZED);
        lock_journal_parse("{", 1, step_types, &j);
        assert_int_equal(j.phase, LOCK_UNRECOGNIZED);
}

static void test_a_removed_master_is_dropped(void **state) {
        struct lock_record r = { .number = 7,
                                 .node = "a",
                                 .held = true,
                                 .n_failures = 3,
                                 .failures = { { "one", "a" }, { "two", "b" }, { "three", "c" } } };

        (void)state;
        assert_false(lock_record_drop(&r, "d"));
        assert_true(lock_record_drop(&r, "b"));
        assert_string_equal(r.node, "a");
        assert_true(lock_record_drop(&r, "a"));
        assert_string_equal(r.node, "");
        assert_false(r.held);
        assert_int_equal(r.n_failures, 1);
        assert_string_equal(lock_record_failure(&r, "three"), "c");
        assert_false(lock_record_drop(&r, "a"));
        assert_false(lock_record_drop(&r, ""));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_removed_master_is_dropped),
                cmocka_unit_test(test_record_is_this_text),
                cmocka_unit_test(test_largest_record_fits),
                cmocka_unit_test(test_record_of_a_later_release),
                cmocka_unit_test(test_no_record),
                cmocka_unit_test(test_journal_of_each_step_and_phase),
                cmocka_unit_test(test_journal_of_a_later_release),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
