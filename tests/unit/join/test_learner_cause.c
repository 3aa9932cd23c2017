/* Which cause is told when several things are wrong at once, and which line of a log. */
#include "agent/setup/join/learner_cause.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void expect_cause(const struct learner_facts *f, const char *part) {
        char cause[LEARNER_CAUSE_SIZE];

        learner_cause(f, cause);
        if (!strstr(cause, part))
                fail_msg("\"%s\" lacks \"%s\"", cause, part);
}

/* Each fault is added to those that it brings about. */
static void test_the_deepest_cause_is_told(void **state) {
        struct learner_facts f = { .data_dir = "/data",
                                   .free_bytes = 1 << 30,
                                   .data_bytes = 5 << 20,
                                   .listens = true,
                                   .answers = true,
                                   .called = true,
                                   .kubelet = "active",
                                   .behind = 70 };

        (void)state;
        expect_cause(&f, "70 entries behind");
        f.behind = LEARNER_SILENT;
        expect_cause(&f, "5 MiB so far");
        f.called = false;
        expect_cause(&f, "the other members cannot connect to the learner");
        f.answers = false;
        expect_cause(&f, "etcd is still starting");
        f.listens = false;
        snprintf(f.kubelet_said, sizeof f.kubelet_said, "ErrImagePull");
        expect_cause(
                &f, "has not started the etcd pod; see `journalctl -u kubelet`. Last log line: ErrImagePull");
        snprintf(f.etcd_said, sizeof f.etcd_said, "bad flag");
        expect_cause(&f, "keeps exiting; see its log in /var/log/pods. Last log line: bad flag");
        snprintf(f.etcd_said, sizeof f.etcd_said,
                 "discovery failed: incompatible with current running cluster");
        expect_cause(&f, "version is incompatible");
        snprintf(f.kubelet, sizeof f.kubelet, "failed");
        expect_cause(&f, "the kubelet is not running (failed)");
        snprintf(f.unreached, sizeof f.unreached, "https://a:2380");
        expect_cause(&f, "cannot connect to the member https://a:2380");
        snprintf(f.refused, sizeof f.refused, "expired");
        expect_cause(&f, "certificate was rejected");
        snprintf(f.etcd_said, sizeof f.etcd_said, "write: no space left on device");
        expect_cause(&f, "/data is full (1024 MiB free)");
}

#define LINE(text) "2026-01-01T00:00:00.1Z stderr F " text "\n"

static void test_last_words(void **state) {
        static const char *const cases[][2] = {
                { "{\"level\":\"panic\",\"msg\":\"execute job failed\",\"panic\":\"disallowed v2 WAL\"}\n"
                  "panic: disallowed v2 WAL [recovered]\n\tpanic: execute job failed\n",
                  "execute job failed: disallowed v2 WAL" },
                { "", "" },
                { LINE("one") LINE("two") LINE(""), "two" },
                { "cut off\033[2J", "cut off [2J" },
                { LINE("flag provided but not defined: -x") LINE("Usage:"),
                  "flag provided but not defined: -x" },
                { LINE("up") LINE("panic: nil") LINE("goroutine 1"), "panic: nil" },
                { LINE("{\"level\":\"panic\",\"msg\":\"no WAL\",\"error\":\"full\"}") LINE("panic: no WAL"),
                  "no WAL: full" },
        };
        char out[LOG_TAIL_SIZE];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                log_tail_pick(cases[i][0], strlen(cases[i][0]), out);
                assert_string_equal(out, cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_deepest_cause_is_told),
                cmocka_unit_test(test_last_words),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
