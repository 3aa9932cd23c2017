/* Times, component names, timestamps and messages: everything that `triarch logs` parses except the files. */
#include "agent/diagnostics/logs/stamp.h"
#include "agent/diagnostics/logs/window.h"
#include "agent/diagnostics/logs/wire.h"
#include "tests/unit/tree_file.h"
#include <errno.h>

/* POSIX rules, so that the tests need no time zone database. */
#define BERLIN   "CET-1CEST,M3.5.0,M10.5.0/3"
#define SHANGHAI "CST-8"
#define NOW      "2026-11-23T14:30:00+01:00"

static int64_t at(const char *stamp) {
        int64_t ns = 0;

        assert_int_equal(log_stamp_parse(stamp, strlen(stamp), &ns), strlen(stamp));
        return ns;
}

static void timestamps_agree_with_the_c_library(void **state) {
        char text[LOG_STAMP_SIZE];
        int64_t ns;

        (void)state;
        for (int64_t t = 0; t < at("2261-12-31T00:00:00Z"); t += 987654 * LOG_SECOND + 123456789)
                assert_int_equal(at(log_stamp_utc(t, text)), t);
        assert_int_equal(at("2026-11-23T11:00:00.5+01:00"), at("2026-11-23T04:30:00.500000000999-05:30"));
        assert_int_equal(log_stamp_parse("2026-11-23T11:00:00.5+01:00", 26, &ns), 0);
        assert_int_equal(log_stamp_parse("2026-13-23T11:00:00Z", 20, &ns), 0);
        assert_int_equal(log_stamp_parse("9999-11-23T11:00:00Z", 20, &ns), 0);
        setenv("TZ", "XXX3:30", 1);
        tzset();
        assert_string_equal(log_stamp_local(at("2026-11-23T11:00:00.0129Z"), text),
                            "2026-11-23T07:30:00.012-03:30");
}

static void times_are_understood_as_people_type_them(void **state) {
        static const struct {
                const char *zone, *now, *since, *until, *from, *to;
        } cases[] = {
                { BERLIN, NOW, NULL, NULL, "2026-11-23T13:20:00Z", NULL },
                { BERLIN, NOW, "10m", "now", "2026-11-23T13:20:00Z", NOW },
                { BERLIN, NOW, "-15min", "90s", "2026-11-23T13:15:00Z", "2026-11-23T13:28:30Z" },
                { BERLIN, NOW, "1h30m", "0.5h", "2026-11-23T12:00:00Z", "2026-11-23T13:00:00Z" },
                { BERLIN, NOW, " 2 Days  ago ", "1 hour 5 min ago", "2026-11-21T13:30:00Z",
                  "2026-11-23T12:25:00Z" },
                { BERLIN, NOW, "Dec 31 12:10 am", "Jan  1 14:05-05:00", "2025-12-30T23:10:00Z",
                  "2026-01-01T19:05:00Z" },
                { BERLIN, NOW, "2026-10-25 02:30 CET", NULL, "2026-10-25T01:30:00Z", NULL },
                { BERLIN, NOW, "5M", NULL, "2026-11-23T13:25:00Z", NULL },
                { BERLIN, NOW, "5000w", NULL, "1970-01-01T00:00:00Z", NULL },
                { BERLIN, NOW, "yesterday", "today", "2026-11-21T23:00:00Z", "2026-11-22T23:00:00Z" },
                { SHANGHAI, "2026-11-23T17:00:00Z", "Yesterday", NULL, "2026-11-22T16:00:00Z", NULL },
                { BERLIN, "2026-10-26T12:00:00Z", "yesterday", "today", "2026-10-24T22:00:00Z",
                  "2026-10-25T23:00:00Z" },
                { BERLIN, "2027-01-01T00:10:00+01:00", "yesterday", NULL, "2026-12-30T23:00:00Z", NULL },
                { BERLIN, NOW, "14:05", "14:06:30.25", "2026-11-23T13:05:00Z", "2026-11-23T13:06:30.25Z" },
                { BERLIN, NOW,
                  "9\xef\xbc\x9a"
                  "05",
                  "15:00", "2026-11-23T08:05:00Z", "2026-11-23T14:00:00Z" },
                { BERLIN, NOW, "23:50", "00:10", "2026-11-22T22:50:00Z", "2026-11-22T23:10:00Z" },
                { BERLIN, NOW, "yesterday 14:00", "14:05", "2026-11-22T13:00:00Z", "2026-11-22T13:05:00Z" },
                { BERLIN, NOW, "2d", "14:05", "2026-11-21T13:30:00Z", "2026-11-23T13:05:00Z" },
                { BERLIN, NOW, NULL, "14:05", "2026-11-23T12:55:00Z", "2026-11-23T13:05:00Z" },
                { BERLIN, NOW, "13:05 UTC", "21:10 utc+8", "2026-11-23T13:05:00Z", "2026-11-23T13:10:00Z" },
                { BERLIN, NOW, "2026-07-01", "2026/7/1 24:00", "2026-06-30T22:00:00Z",
                  "2026-07-01T22:00:00Z" },
                { BERLIN, NOW, "2026-10-25 02:30", "2026-10-25 02:31", "2026-10-25T00:30:00Z",
                  "2026-10-25T01:31:00Z" },
                { SHANGHAI, NOW, "2026-11-23T10:00:00Z", "2026-11-23t10:00:00,5-0530", "2026-11-23T10:00:00Z",
                  "2026-11-23T15:30:00.5Z" },
                { SHANGHAI, NOW, "@86400.5", "2026-11-23T10:00:00.123+01:00", "1970-01-02T00:00:00.5Z",
                  "2026-11-23T09:00:00.123Z" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char from[LOG_STAMP_SIZE], to[LOG_STAMP_SIZE];
                struct log_query q;
                struct error e;

                setenv("TZ", cases[i].zone, 1);
                if (log_window_parse(cases[i].since, cases[i].until, at(cases[i].now), &q, &e) < 0)
                        fail_msg("case %zu: %s", i, e.message);
                if (q.since_ns != at(cases[i].from) ||
                    q.until_ns != (cases[i].to ? at(cases[i].to) : LOG_FOREVER))
                        fail_msg("case %zu: %s to %s", i, log_stamp_utc(q.since_ns, from),
                                 log_stamp_utc(q.until_ns, to));
        }
}

static void pasted_times_are_understood_unless_ambiguous(void **state) {
        static const char *const same[] = { "Mon 2026-11-23 14:05:07 CET",
                                            "Mon 2026-11-23 14:05:07 CET; 24min ago",
                                            "Nov 23 14:05:07",
                                            "11月 23 14:05:07",
                                            "2026年11月23日 14:05:07",
                                            "Mon Nov 23 02:05:07 PM CET 2026",
                                            "Mon 23 Nov 14:05:07 CET 2026",
                                            "Mon Nov 23 21:05:07 +08 2026",
                                            "[Mon Nov 23 14:05:07 2026]",
                                            "Nov 23 13:05:07 2026 GMT",
                                            "Mon, 23 Nov 2026 21:05:07 +0800",
                                            "2026-11-23 21:05:07 +0800 CST m=+0.1",
                                            "2026-11-23 21:05:07 +0800 +08",
                                            "2026-11-23 03:05:07-10:00",
                                            "23/Nov/2026:13:05:07 +0000",
                                            "E1123 13:05:07.000000 UTC",
                                            "2026年 11月 23日 星期一 14:05:07 CET",
                                            "Nov 23, 2026 @ 14:05:07.000",
                                            "1795439107",
                                            "1795439107000",
                                            "@1795439107000000",
                                            "now-24m53s" };
        static const char *const ambiguous[] = { "14:05-14:10",
                                                 "2026-11-23 09:00-10:00",
                                                 "23:00-01:00",
                                                 "14:05-10",
                                                 "14:05 -14:10",
                                                 "2026-11-10-12",
                                                 "2026-11-23 14:05 CST",
                                                 "Tue 2026-11-23 14:05",
                                                 "Mon 14:05",
                                                 "03/04/2026",
                                                 "2026112314",
                                                 "E1123 13:05:07.000000",
                                                 "now-1M",
                                                 "now-12M",
                                                 "9:30-10",
                                                 "14:05 PM",
                                                 "Nov 14:05" };
        struct log_query q;
        struct error e;

        (void)state;
        setenv("TZ", BERLIN, 1);
        for (size_t i = 0; i < ARRAY_SIZE(same); i++)
                if (log_window_parse(same[i], NULL, at(NOW), &q, &e) < 0 ||
                    q.since_ns != at("2026-11-23T13:05:07Z"))
                        fail_msg("\"%s\" was not understood", same[i]);
        for (size_t i = 0; i < ARRAY_SIZE(ambiguous); i++)
                if (log_window_parse(ambiguous[i], NULL, at(NOW), &q, &e) != -EINVAL)
                        fail_msg("\"%s\" was accepted", ambiguous[i]);
        assert_true(log_window_may_be_months("5M"));
        assert_false(log_window_may_be_months("5m"));
        assert_false(log_window_may_be_months("1H5M"));
}

static void invalid_times_are_refused(void **state) {
        static const char *const invalid[] = { "",           "10",         "10x",
                                               "m",          "25:00",      "14:60",
                                               "14:5",       "2026-02-30", "1969-01-01",
                                               "9999-01-01", "yesterdays", "14:05 CEST",
                                               "14:05+25",   "@",          "99999999999999999999s",
                                               "9000000000w" };
        struct log_query q;
        struct error e;

        (void)state;
        setenv("TZ", BERLIN, 1);
        for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
                if (log_window_parse(invalid[i], NULL, at(NOW), &q, &e) != -EINVAL)
                        fail_msg("\"%s\" was accepted", invalid[i]);
                assert_contains(e.message, "--since: invalid time");
        }
        assert_int_equal(log_window_parse("14:05", "14:00", at(NOW), &q, &e), -EINVAL);
        assert_string_equal(e.message, "--until (2026-11-23T14:00:00.000+01:00) must be later than --since "
                                       "(2026-11-23T14:05:00.000+01:00)");
}

static uint64_t bit(const char *name) {
        return log_component_bit(log_component_find(name));
}

static void component_names_may_vary(void **state) {
        uint64_t set = 0;
        struct error e;

        (void)state;
        assert_int_equal(log_components_parse("APIServer, kubelet.service,agent,chronyd", &set, &e), 0);
        assert_int_equal(set, bit("kube-apiserver") | bit("kubelet") | bit("triarch-agent") | bit("chrony") |
                                      bit("chronyd"));
        set = 0;
        assert_int_equal(log_components_parse("triarch", &set, &e), 0);
        assert_true(set & bit("triarch-upkeep") && !(set & (bit("etcd") | bit("triarch-logs@"))));
        assert_int_equal(log_components_parse("etdc", &set, &e), -EINVAL);
        assert_contains(e.message, "Did you mean etcd?");
        assert_int_equal(log_components_parse("../../etc/shadow", &set, &e), -EINVAL);
}

static void test_node_failover_is_requested_by_its_unit(void **state) {
        struct log_request request = { 0 };
        CLEANUP(freep) char *sent = NULL;
        size_t size;
        FILE *out = open_memstream(&sent, &size);

        (void)state;
        assert_int_equal(log_components_parse("node-failover", &request.query.components, NULL), 0);
        assert_int_equal(log_put_request(out, &request), 0);
        assert_int_equal(fclose(out), 0);
        assert_contains(sent + LOG_HEADER, "[\"triarch-dns\"]");
}

static struct log_frame frame_of(const char *data, size_t size) {
        struct log_frame f = log_get_header((const uint8_t *)data);

        assert_int_equal(f.size + LOG_HEADER, size);
        f.data = data + LOG_HEADER;
        return f;
}

static int get_request(const char *json, struct log_request *ret, struct log_notes *notes) {
        return log_get_request(&(struct log_frame){ LOG_FRAME_REQUEST, json, strlen(json) }, ret, notes);
}

static void requests_work_across_releases(void **state) {
        struct log_request sent = { .query = { 1, LOG_FOREVER, bit("etcd"), "a\"\xff", true } }, got;
        CLEANUP(log_notes_done) struct log_notes notes = { 0 };
        CLEANUP(freep) char *data = NULL;
        struct log_frame f;
        size_t size;
        FILE *out = open_memstream(&data, &size);

        (void)state;
        assert_int_equal(log_put_request(out, &sent), 0);
        fclose(out);
        f = frame_of(data, size);
        assert_int_equal(log_get_request(&f, &got, &notes), 0);
        assert_true(got.query.since_ns == 1 && got.query.until_ns == LOG_FOREVER && got.query.scan);
        assert_int_equal(got.query.components, bit("etcd"));
        assert_string_equal(got.query.grep, sent.query.grep);
#define QUERY                                                                                                \
        "{\"type\":\"logs\",\"sinceNs\":0,\"untilNs\":1,\"grep\":\"\",\"scan\":false,\"later\":1,"           \
        "\"components\":"
        assert_int_equal(get_request(QUERY "[\"etcd\",\"new\"]}", &got, &notes), 0);
        assert_contains(notes.v[0], "does not know new");
        assert_int_equal(get_request(QUERY "[\"new\"]}", &got, &notes), -EPROTO);
        assert_int_equal(get_request("{\"type\":\"follow\"}", &got, &notes), -EPROTO);
        assert_int_equal(get_request("{\"type\":\"report\",\"lines\":0}", &got, &notes), -EBADMSG);
}

static void item_names_stay_in_the_report(void **state) {
        static const char *const names[] = { "../x", "/etc/passwd", "a/../../x", "", "a\nb" };
        const char *name, *data;
        size_t size;

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(names); i++)
                assert_int_equal(
                        log_get_item(&(struct log_frame){ LOG_FRAME_ITEM, names[i], strlen(names[i]) + 1 },
                                     &name, &data, &size),
                        -EBADMSG);
        assert_int_equal(
                log_get_item(&(struct log_frame){ LOG_FRAME_ITEM, "a/b\0xy", 6 }, &name, &data, &size), 0);
        assert_int_equal(size, 2);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_node_failover_is_requested_by_its_unit),
                cmocka_unit_test(timestamps_agree_with_the_c_library),
                cmocka_unit_test(times_are_understood_as_people_type_them),
                cmocka_unit_test(pasted_times_are_understood_unless_ambiguous),
                cmocka_unit_test(invalid_times_are_refused),
                cmocka_unit_test(component_names_may_vary),
                cmocka_unit_test(requests_work_across_releases),
                cmocka_unit_test(item_names_stay_in_the_report),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
