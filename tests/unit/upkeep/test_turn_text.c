/* What the turn writes into etcd and onto the disk, and what it makes of texts of other releases. */
#include "agent/maintenance/lock_journal.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct turn_record record(void) {
        return (struct turn_record){ .number = 7,
                                     .node = "master-2",
                                     .id = UINT64_C(0xfedcba9876543210),
                                     .boot = "6f1c4d7e-4a51-4f0a-9d0a-3f0a0c1f3f10",
                                     .step = "apiserver",
                                     .stops = TURN_STOPS_APISERVER,
                                     .since_s = 1798000000,
                                     .held = true,
                                     .refuted = { { "loopback 2027", "master-1" } },
                                     .n_refuted = 1 };
}

static const char text[] =
        "{\"format\":1,\"number\":7,\"node\":\"master-2\",\"id\":\"fedcba9876543210\","
        "\"boot\":\"6f1c4d7e-4a51-4f0a-9d0a-3f0a0c1f3f10\",\"step\":\"apiserver\",\"stops\":\"apiserver\","
        "\"since\":1798000000,\"held\":true,\"refuted\":[{\"change\":\"loopback "
        "2027\",\"node\":\"master-1\"}]}";

static void test_record_is_this_text(void **state) {
        struct turn_record r = record(), same;
        char out[TURN_RECORD_MAX];

        (void)state;
        assert_int_equal(turn_record_render(&r, out, sizeof out), sizeof text - 1);
        assert_string_equal(out, text);
        assert_int_equal(turn_record_parse(text, sizeof text - 1, &same), 0);
        assert_int_equal(same.id, r.id);
        assert_int_equal(same.stops, TURN_STOPS_APISERVER);
        assert_int_equal(turn_record_render(&same, out, sizeof out), sizeof text - 1);
        assert_string_equal(out, text);
}

static void test_largest_record_fits(void **state) {
        struct turn_record r = record();
        char out[TURN_RECORD_MAX];

        (void)state;
        r.n_refuted = TURN_REFUTED;
        memset(r.node, '"', sizeof r.node - 1); /* each of them takes two bytes */
        for (unsigned i = 0; i < TURN_REFUTED; i++) {
                memset(r.refuted[i].change, '"', TURN_CHANGE - 1);
                memset(r.refuted[i].node, '"', TURN_NODE - 1);
        }
        assert_true(turn_record_render(&r, out, sizeof out) > 0);
        assert_int_equal(turn_record_render(&r, out, 100), -ENOMEM);
}

static int parse(const char *from, const char *to, struct turn_record *ret) {
        char changed[1024];
        const char *at = strstr(text, from);

        assert_non_null(at);
        snprintf(changed, sizeof changed, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from));
        return turn_record_parse(changed, strlen(changed), ret);
}

static void test_record_of_a_later_release(void **state) {
        struct turn_record r;

        (void)state;
        assert_int_equal(parse("\"held\"", "\"why\":{\"new\":[1]},\"held\"", &r), 0);
        assert_string_equal(r.node, "master-2");
        /* What is not known may be the worst. */
        assert_int_equal(parse("\"stops\":\"apiserver\"", "\"stops\":\"rack\"", &r), 0);
        assert_int_equal(r.stops, TURN_STOPS_MACHINE);
        assert_int_equal(parse("\"format\":1", "\"format\":2", &r), -EPROTO);
}

static void test_no_record(void **state) {
        struct turn_record r;

        (void)state;
        assert_int_equal(parse("\"number\":7", "\"number\":0", &r), -EBADMSG);
        assert_int_equal(parse("\"id\":\"fe", "\"id\":\"", &r), -EBADMSG);
        assert_int_equal(parse("\"held\":true,", "", &r), -EBADMSG);
        assert_int_equal(parse("master-1", "master\\n1", &r), -EBADMSG);
        assert_int_equal(turn_record_parse("", 0, &r), -EBADMSG);
        assert_string_equal(r.node, "");
}

static void test_journal_of_each_step_and_phase(void **state) {
        (void)state;
        for (unsigned step = 0; step < TURN_STEPS; step++)
                for (unsigned phase = 0; phase < TURN_STRANGE; phase++) {
                        struct turn_journal same, j = {
                                .phase = (enum turn_phase)phase,
                                .due = { .step = (enum turn_step)step, .change = "a \"b\"", .reboots = true },
                                .id = step + 1,
                                .boot = "b",
                                .outcome = TURN_REFUTED_HERE,
                                .tries = 2,
                                .standby = true,
                                .seen = UINT64_C(1) << 60
                        };
                        char out[TURN_JOURNAL_MAX], again[TURN_JOURNAL_MAX];
                        int n = turn_journal_render(&j, out, sizeof out);

                        assert_true(n > 0);
                        turn_journal_parse(out, (size_t)n, &same);
                        assert_int_equal(same.phase, phase);
                        assert_int_equal(same.due.step, step);
                        assert_int_equal(same.seen, j.seen);
                        assert_int_equal(turn_journal_render(&same, again, sizeof again), n);
                        assert_string_equal(again, out);
                }
}

static void assert_strange(const char *step, const char *phase, const char *outcome, const char *word) {
        struct turn_journal j;
        char journal[1024];

        snprintf(journal, sizeof journal,
                 "{\"phase\":\"%s\",\"step\":\"%s\",\"change\":\"\",\"can_take_back\":false,\"by_command\":"
                 "true,"
                 "\"again\":false,\"reboots\":false,\"last_week\":false,\"id\":\"0000000000000001\",\"boot\":"
                 "\"\","
                 "\"outcome\":\"%s\",\"tries\":0,\"standby\":false,\"seen\":0}",
                 phase, step, outcome);
        turn_journal_parse(journal, strlen(journal), &j);
        assert_int_equal(j.phase == TURN_STRANGE, *word != '\0');
        assert_string_equal(j.strange, word);
        assert_int_equal(turn_busy(&j), *word != '\0'); /* who knows what is under way */
}

static void test_journal_of_a_later_release(void **state) {
        struct turn_journal j;

        (void)state;
        assert_strange("etcd", "asking", "open", "");
        assert_strange("kubelet", "begun", "open", "kubelet");
        assert_strange("etcd", "draining", "open", "draining");
        assert_strange("etcd", "ending", "postponed", "postponed");
        turn_journal_parse("{\"format\":2}", 12, &j);
        assert_int_equal(j.phase, TURN_STRANGE);
        turn_journal_parse("{", 1, &j);
        assert_int_equal(j.phase, TURN_STRANGE);
}

static void test_a_removed_master_is_dropped(void **state) {
        struct turn_record r = { .number = 7,
                                 .node = "a",
                                 .held = true,
                                 .n_refuted = 3,
                                 .refuted = { { "one", "a" }, { "two", "b" }, { "three", "c" } } };

        (void)state;
        assert_false(turn_record_drop(&r, "d"));
        assert_true(turn_record_drop(&r, "b"));
        assert_string_equal(r.node, "a");
        assert_true(turn_record_drop(&r, "a"));
        assert_string_equal(r.node, "");
        assert_false(r.held);
        assert_int_equal(r.n_refuted, 1);
        assert_string_equal(turn_record_refuted(&r, "three"), "c");
        assert_false(turn_record_drop(&r, "a"));
        assert_false(turn_record_drop(&r, ""));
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
