/* When the probes ask, when a held connection is cut, and how soon that and silence are reported. */
#include "tests/unit/probe_server.h"
#include "tests/unit/seed.h"

static void test_refused_is_asked_again_soon(void **state) {
        struct fixture f;

        (void)state;
        open_probe(&f, &plain, 60000000, true);
        spin_until_reports(&f.seen, 4);
        spin(&f.seen, 200);
        assert_int_equal(f.seen.n, 4); /* once, and three quick repetitions */
        for (size_t i = 0; i < f.seen.n; i++)
                assert_int_equal(f.seen.v[i].outcome, HEALTH_REFUSED);
        assert_true(f.seen.v[1].at_us - f.seen.v[0].at_us >= 9000);
        assert_string_equal(f.seen.v[0].detail, "connection refused (http://127.0.0.1:11080/livez)");
        close_probe(&f);
}

/* From the kill to the second refusal, at most 2 s. */
static uint64_t shown_after_us(void) {
        pid_t pid = serve(ok_reply);
        uint64_t killed_us, took_us;
        struct fixture f;
        size_t before;

        open_probe(&f, &plain, 60000000, true); /* the next regular probe is a minute away */
        spin_until(&f.seen, HEALTH_OK);
        spin(&f.seen, 100);
        before = f.seen.n;
        killed_us = clock_us();
        end(pid);
        while (f.seen.n < before + 2 && clock_us() < killed_us + 2000000)
                assert_true(sd_event_run(f.seen.loop, 2000) >= 0);
        took_us = clock_us() - killed_us;
        if (f.seen.n >= before + 2) {
                assert_int_equal(f.seen.v[before + 1].outcome, HEALTH_REFUSED);
                took_us = f.seen.v[before + 1].at_us - killed_us;
        }
        print_message("refused for the second time %llu us after the kill\n", (unsigned long long)took_us);
        close_probe(&f);
        return took_us;
}

/* What a machine that stalls adds is not the probe's: it is slow each time, or it is not. */
static void test_killed_server_shows_at_once(void **state) {
        unsigned tries = 0;

        (void)state;
        while (shown_after_us() >= 100000)
                assert_true(++tries < TRIES);
}

static void test_without_hold_the_interval_decides(void **state) {
        pid_t pid = serve(ok_reply);
        struct fixture f;

        (void)state;
        open_probe(&f, &plain, 60000000, false);
        spin_until(&f.seen, HEALTH_OK);
        end(pid);
        spin(&f.seen, 200);
        assert_int_equal(f.seen.n, 1);
        close_probe(&f);
}

/* Until a time-out of 100 ms is told. */
static uint64_t timed_out_after_us(void) {
        struct http_request q = plain;
        pid_t pid = serve(NULL);
        uint64_t begin = clock_us(), took_us;
        struct fixture f;

        q.timeout_us = 100000;
        open_probe(&f, &q, 50000, true);
        spin_until(&f.seen, HEALTH_TIMEOUT);
        took_us = f.seen.v[0].at_us - begin;
        end(pid);
        close_probe(&f);
        return took_us;
}

static void test_silence_times_out(void **state) {
        unsigned tries = 0;
        uint64_t took_us;

        (void)state;
        while ((took_us = timed_out_after_us()) >= 400000)
                assert_true(++tries < TRIES);
        assert_true(took_us >= 99000);
}

/* The second time-out comes one interval after the first, not one time-out. */
static void test_questions_overlap(void **state) {
        struct http_request q = plain;
        pid_t pid = serve(NULL);
        struct fixture f;

        (void)state;
        q.timeout_us = 1500000;
        open_probe(&f, &q, 150000, false);
        spin_until_reports(&f.seen, 3);
        for (size_t i = 1; i < 3; i++) {
                uint64_t gap = f.seen.v[i].started_us - f.seen.v[i - 1].started_us;

                assert_true(gap >= 149000);
                assert_true(f.seen.v[i].started_us < f.seen.v[0].at_us); /* while the first was unanswered */
                assert_int_equal(f.seen.v[i].outcome, HEALTH_TIMEOUT);
                assert_true(f.seen.v[i].took_us >= 1499000);
        }
        end(pid);
        close_probe(&f);
}

static void test_not_more_than_three_at_a_time(void **state) {
        struct http_request q = plain;
        pid_t pid = serve(NULL);
        struct fixture f;

        (void)state;
        q.timeout_us = 400000;
        open_probe(&f, &q, 20000, false);
        spin_until_reports(&f.seen, 6);
        for (size_t i = 3; i < f.seen.n; i++)
                assert_true(f.seen.v[i].started_us >= f.seen.v[i - 3].started_us + 399000);
        end(pid);
        close_probe(&f);
}

static void test_a_fresh_measurement_begins_at_once(void **state) {
        pid_t pid = serve(ok_reply);
        uint64_t asked_us;
        struct fixture f;

        (void)state;
        open_probe(&f, &plain, 60000000, false);
        spin_until(&f.seen, HEALTH_OK);
        spin(&f.seen, 100);
        assert_int_equal(f.seen.n, 1);
        asked_us = clock_us();
        http_probe_now(f.probe);
        spin_until_reports(&f.seen, 2);
        spin(&f.seen, 100);
        assert_int_equal(f.seen.n, 2);
        assert_true(f.seen.v[1].started_us >= asked_us);
        end(pid);
        close_probe(&f);
}

/* Returns the local port of this process's only connection to the server. */
static unsigned connection_port(void) {
        unsigned port = 0;

        for (int fd = 0; fd < 256; fd++) {
                struct sockaddr_in a = { 0 };
                socklen_t size = sizeof a;

                if (getpeername(fd, (struct sockaddr *)&a, &size) < 0 || a.sin_family != AF_INET ||
                    ntohs(a.sin_port) != PORT)
                        continue;
                assert_int_equal(port, 0);
                assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &size), 0);
                port = ntohs(a.sin_port);
        }
        assert_int_not_equal(port, 0);
        return port;
}

/* A server shows a renewed certificate only on a new connection. The minute passes only in the full case. */
static void test_a_connection_is_reused_for_a_minute(void **state) {
        pid_t pid = serve(ok_reply);
        struct fixture f;
        unsigned first;

        (void)state;
        open_probe(&f, &plain, 60000000, false);
        spin_until_reports(&f.seen, 1);
        first = connection_port();
        http_probe_now(f.probe);
        spin_until_reports(&f.seen, 2);
        assert_int_equal(connection_port(), first);
        if (test_is_full()) {
                spin(&f.seen, 63000);
                http_probe_now(f.probe);
                spin_until_reports(&f.seen, f.seen.n + 1);
                assert_int_not_equal(connection_port(), first);
        }
        end(pid);
        close_probe(&f);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_refused_is_asked_again_soon),
                cmocka_unit_test(test_killed_server_shows_at_once),
                cmocka_unit_test(test_without_hold_the_interval_decides),
                cmocka_unit_test(test_silence_times_out),
                cmocka_unit_test(test_questions_overlap),
                cmocka_unit_test(test_not_more_than_three_at_a_time),
                cmocka_unit_test(test_a_fresh_measurement_begins_at_once),
                cmocka_unit_test(test_a_connection_is_reused_for_a_minute),
        };

        if (missing_namespace())
                return SKIP;
        return cmocka_run_group_tests(tests, NULL, NULL);
}
