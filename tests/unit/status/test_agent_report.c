/* What the agent tells: the report as JSON and metrics from a made-up snapshot, the history, journald's
 * datagram. */
#include "agent/failover/daemon/journal.h"
#include "tests/unit/report_world.h"

/* Literals of several parts, which inside a list would look like a forgotten comma. */
#define INFO  "triarch_info{version=\"" TRIARCH_VERSION "\",node=\"n2\"} 1"
#define TIMES "\"" BOTH_TIMES "\""
#define GROUP "{vip=\"10.0.0.9\",interface=\"eth0\",vrid=\"9\""

/* ---- JSON ---- */

/* A path like "vip.owner" or "peers.0.name". */
static const json_t *at(const json_t *o, const char *path) {
        char part[64];
        size_t n;

        for (; *path; path += n + (path[n] == '.')) {
                n = strcspn(path, ".");
                snprintf(part, sizeof part, "%.*s", (int)n, path);
                o = json_is_array(o) ? json_array_get(o, strtoul(part, NULL, 10)) : json_object_get(o, part);
        }
        return o;
}

static void expect(const json_t *o, const char *path, const char *want) {
        const json_t *v = at(o, path);
        CLEANUP(freep) char *text = v ? json_dumps(v, JSON_ENCODE_ANY) : NULL;

        if (!text || strcmp(text, want) != 0)
                fail_msg("%s is %s, not %s", path, text ? text : "missing", want);
}

static void test_json(void **state) {
        static const char *const want[][2] = {
                { "node", "\"n2\"" },
                { "class", "\"degraded\"" },
                { "reason", "\"clock: clock is \\\"251.000 ms\\\\\\\" slow\"" },
                { "vip.address", "\"10.0.0.9\"" },
                { "vip.state", "\"backup\"" },
                { "vip.since", "\"2026-11-23T04:38:44.000Z\"" },
                { "vip.stateMs", "6000" },
                { "vip.owner", "\"10.0.0.1\"" },
                { "vip.ownerName", "\"n1\"" },
                { "vip.priority", "115" },
                { "vip.priorityConfigured", "230" },
                { "checks.0.name", "\"apiServer\"" },
                { "checks.0.class", "\"healthy\"" },
                { "checks.1.name", "\"clock\"" },
                { "checks.1.class", "\"degraded\"" },
                { "checks.1.last", "\"offset\"" },
                { "checks.1.ageMs", "8000" },
                { "clock.verdict", "\"offset\"" },
                { "clock.times", TIMES },
                { "etcd.hasLeader", "true" },
                { "etcd.isLeader", "false" },
                { "etcd.isLearner", "null" },
                { "etcdSpace.0.sizeBytes", "1234567891" },
                { "peers.0.name", "\"n1\"" },
                { "peers.0.class", "\"degraded\"" },
                { "peers.0.ageMs", "40" },
                { "history.0.time", "\"2026-11-23T04:38:42.005Z\"" },
                { "history.0.to", "\"active\"" },
                { "cluster", "null" },
        };
        struct world w;
        json_t *o;

        (void)state;
        snapshot(&w);
        health_tick(&w.health, SEC(3));
        o = json_of(&w.report);
        for (size_t i = 0; i < ARRAY_SIZE(want); i++)
                expect(o, want[i][0], want[i][1]);
        json_decref(o);
}

static void test_json_of_the_active_and_of_one_that_waits(void **state) {
        struct world w;
        json_t *o;

        (void)state;
        snapshot(&w);
        w.group.router.state = VRRP_ACTIVE;
        o = json_of(&w.report);
        expect(o, "vip.owner", "\"10.0.0.2\"");
        expect(o, "vip.ownerName", "\"n2\"");
        json_decref(o);
        w.group.routing = false;
        w.group.problem = "there is no interface";
        w.report.clock = NULL;
        w.report.etcd = NULL;
        o = json_of(&w.report);
        expect(o, "vip.state", "\"initialize\"");
        expect(o, "vip.problem", "\"there is no interface\"");
        expect(o, "clock", "null");
        expect(o, "etcd", "null");
        expect(o, "peers", "[]");
        json_decref(o);
}

static void test_members_json(void **state) {
        static const char *const want[][2] = {
                { "vip.transport", "\"sealed\"" },
                { "vip.election", "\"majority\"" },
                { "vip.leaseMs", "239" },
                { "vip.majority", "2" },
                { "vip.owner", "\"10.0.0.2\"" },
                { "vips.0.address", "\"10.0.0.9\"" },
                { "vips.0.generation", "5" },
                { "members.0.name", "\"n1\"" },
                { "members.0.id", "\"0000000000000001\"" },
                { "members.0.role", "\"backup\"" },
                { "members.0.class", "\"degraded\"" },
                { "members.0.reason", "\"etcd: no leader\"" },
                { "members.0.standby", "true" },
                { "members.0.session", "true" },
                { "members.0.ageMs", "30" },
                { "members.0.generation", "5" },
                { "members.0.clockOffsetSeconds", "-0.25" },
                { "members.0.sendsWithKey", "2" },
                { "members.0.acceptsKeys.1", "2" },
                { "members.1.role", "\"active\"" },
                { "members.1.owns.0", "\"10.0.0.9\"" },
                { "members.1.self", "true" },
                { "members.2.role", "\"witness\"" },
                { "members.2.session", "false" },
                { "members.2.ageMs", "null" },
                { "transports.0.keysProblem", "\"/k: is gone\"" },
                { "transports.0.refused.tag", "3" },
        };
        struct world w;
        json_t *o;

        (void)state;
        snapshot_sealed(&w);
        o = json_of(&w.report);
        for (size_t i = 0; i < ARRAY_SIZE(want); i++)
                expect(o, want[i][0], want[i][1]);
        assert_null(at(o, "members.2.class")); /* it has not said */
        json_decref(o);
}

/* ---- metrics ---- */

static void test_metrics(void **state) {
        static const char *const want[] = {
                "triarch_uptime_seconds 10",
                "triarch_class{class=\"healthy\"} 0",
                "triarch_class{class=\"degraded\"} 1",
                "triarch_class_reason{check=\"clock\",outcome=\"offset\"} 1",
                "triarch_check_ok{check=\"apiServer\"} 1",
                "triarch_check_ok{check=\"clock\"} 0",
                "triarch_clock_correction_seconds 0.251",
                "triarch_etcd_has_leader 1",
                "triarch_etcd_size_bytes 1234567891",
                "triarch_etcd_size_in_use_bytes 1048576",
                "triarch_etcd_quota_bytes 2097152000",
                "triarch_vip_state" GROUP ",state=\"backup\"} 1",
                "triarch_vip_state" GROUP ",state=\"active\"} 0",
                "triarch_vip_priority" GROUP "} 115",
                "triarch_vip_last_change_timestamp_seconds" GROUP "} 1795408724",
                "triarch_vip_became_active_total" GROUP "} 2",
                "triarch_vrrp_sent_total" GROUP "} 7",
                "triarch_vrrp_rejected_total" GROUP ",reason=\"ttl\"} 3",
                "# TYPE triarch_vrrp_sent_total counter",
        };
        CLEANUP(freep) char *text = NULL;
        struct world w;
        size_t n;

        (void)state;
        snapshot(&w);
        health_tick(&w.health, SEC(3));
        assert_int_equal(report_metrics(&w.report, &text, &n), 0);
        assert_int_equal(n, strlen(text));
        for (size_t i = 0; i < ARRAY_SIZE(want); i++)
                has_line(text, want[i]);
        has_line(text, INFO);
        assert_null(strstr(text, "triarch_etcd_is_learner")); /* not known */
        assert_null(strstr(text, "check=\"kubelet\""));       /* not made */
}

static void test_etcd_that_is_down_has_no_leader(void **state) {
        CLEANUP(freep) char *text = NULL;
        struct health health;
        struct world w;
        size_t n;

        (void)state;
        snapshot(&w);
        health = *w.report.health;
        health.item[HEALTH_ETCD].last = HEALTH_REFUSED;
        w.report.health = &health;
        w.report.etcd = &(struct etcd_facts){ ETCD_FLAG_UNKNOWN, ETCD_FLAG_UNKNOWN, ETCD_FLAG_UNKNOWN };
        assert_int_equal(report_metrics(&w.report, &text, &n), 0);
        has_line(text, "triarch_etcd_has_leader 0");
}

/* Without a file there is no series, and no alert that compares with 0. */
static void test_certificate_metrics(void **state) {
        static const char *const want[] = {
                "# TYPE triarch_certificate_expiry_timestamp_seconds gauge",
                "triarch_certificate_expiry_timestamp_seconds{name=\"apiserver\"} 1826936000",
                "triarch_certificate_expiry_timestamp_seconds{name=\"admin.conf\"} 0",
                "triarch_certificates_checked_timestamp_seconds 1795400000",
        };
        struct expiry x = { .written = 1795400000,
                            .v = { { "apiserver", 1826936000 }, { "admin.conf", 0 } } };
        CLEANUP(freep) char *without = NULL;
        CLEANUP(freep) char *text = NULL;
        struct world w;
        size_t n;

        (void)state;
        snapshot(&w);
        w.report.expiry = &x;
        assert_int_equal(report_metrics(&w.report, &without, &n), 0);
        assert_null(strstr(without, "triarch_certificate"));
        x.n = 2;
        assert_int_equal(report_metrics(&w.report, &text, &n), 0);
        for (size_t i = 0; i < ARRAY_SIZE(want); i++)
                has_line(text, want[i]);
}

static bool has_metric(const struct report *r, const char *start) {
        CLEANUP(freep) char *text = NULL;
        size_t n;

        assert_int_equal(report_metrics(r, &text, &n), 0);
        return strstr(text, start) != NULL;
}

static void test_only_a_fresh_record_names_the_lock_holder(void **state) {
        struct summary summary = { .lock_holder = "n3", .lock_step = "command" };
        struct world w;

        (void)state;
        snapshot(&w);
        w.report.summary = &summary;
        summary.checked_s = w.report.wall.tv_sec - 60;
        assert_true(has_metric(&w.report,
                               "\ntriarch_maintenance_lock_holder_info{node=\"n3\",step=\"command\"} 1\n"));
        summary.checked_s--;
        assert_false(has_metric(&w.report, "lock_holder"));
        summary.checked_s = w.report.wall.tv_sec + 3600; /* the clock was set back */
        assert_false(has_metric(&w.report, "lock_holder"));
        summary = (struct summary){ .checked_s = w.report.wall.tv_sec };
        assert_false(has_metric(&w.report, "lock_holder"));
}

static void test_disk_metrics_need_a_fresh_measurement(void **state) {
        struct world w;

        (void)state;
        snapshot(&w);
        assert_false(has_metric(&w.report, "etcd_disk"));
        w.report.disk = (struct report_disk){ .size = UINT64_C(20) << 30, .measured_us = w.report.now_us };
        assert_true(has_metric(&w.report, "\ntriarch_etcd_disk_size_bytes 21474836480\n"));
        assert_true(has_metric(&w.report, "\ntriarch_etcd_disk_free_bytes 0\n"));
        w.report.now_us += SEC(61);
        assert_false(has_metric(&w.report, "etcd_disk"));
}

static void test_a_backup_knows_whether_the_vip_has_an_owner(void **state) {
        struct world w;

        (void)state;
        snapshot(&w);
        assert_true(has_metric(&w.report, "\ntriarch_vip_has_owner" GROUP "} 1\n"));
        w.group.router.active = (struct vrrp_ip){ 0 };
        w.group.router.active_id = 0;
        assert_true(has_metric(&w.report, "\ntriarch_vip_has_owner" GROUP "} 0\n"));
        w.group.router.state = VRRP_ACTIVE;
        assert_true(has_metric(&w.report, "\ntriarch_vip_has_owner" GROUP "} 1\n"));
}

static void test_members_metrics(void **state) {
        static const char *const want[] = {
                "triarch_vip_lease_remaining_seconds" GROUP "} 0.239",
                "triarch_vip_list_generation" GROUP "} 5",
                "triarch_lease_elections_total" GROUP "} 4",
                "triarch_member_session{member=\"n1\",interface=\"eth0\"} 1",
                "triarch_member_session{member=\"n3\",interface=\"eth0\"} 0",
                "triarch_member_last_heard_seconds{member=\"n1\",interface=\"eth0\"} 0.03",
                "triarch_member_class{member=\"n1\",interface=\"eth0\"} 1",
                "triarch_member_clock_offset_seconds{member=\"n1\",interface=\"eth0\"} -0.25",
                "triarch_sealed_sent_total{interface=\"eth0\"} 9",
                "triarch_sealed_refused_total{interface=\"eth0\",reason=\"tag\"} 3",
        };
        CLEANUP(freep) char *text = NULL;
        struct world w;
        size_t n;

        (void)state;
        snapshot_sealed(&w);
        assert_int_equal(report_metrics(&w.report, &text, &n), 0);
        for (size_t i = 0; i < ARRAY_SIZE(want); i++)
                has_line(text, want[i]);
        assert_null(strstr(text, "last_heard_seconds{member=\"n3\""));
        assert_null(strstr(text, "no leader")); /* no free text in a label */
}

/* ---- what happened ---- */

static void test_the_generation_of_a_recovery_is_exact(void **state) {
        CLEANUP(freep) char *text = NULL;
        struct world w;
        size_t n;

        (void)state;
        snapshot_sealed(&w);
        w.group.router.gen = 1887436800003137;
        assert_int_equal(report_metrics(&w.report, &text, &n), 0);
        has_line(text, "triarch_vip_list_generation" GROUP "} 1887436800003137");
}

static void test_history_keeps_the_newest(void **state) {
        struct history h = { .n = 0 };
        char reason[32];

        (void)state;
        for (unsigned i = 0; i < HISTORY_SIZE + 10; i++) {
                snprintf(reason, sizeof reason, "%u", i);
                history_add(&h, (struct timespec){ .tv_sec = i }, "class", "a", "b", reason);
                assert_int_equal(history_count(&h), i < HISTORY_SIZE ? i + 1 : HISTORY_SIZE);
                assert_string_equal(history_at(&h, history_count(&h) - 1)->reason, reason);
        }
        assert_string_equal(history_at(&h, 0)->reason, "10");
}

static void test_journal_datagram(void **state) {
        struct journal_entry e = { .priority = LOG_NOTICE,
                                   .message_id = JOURNAL_ID_STATE,
                                   .message = "two\nlines",
                                   .what = "state",
                                   .to = "active",
                                   .reason = "r\r\nPRIORITY=0" };
        char out[512];
        size_t n = journal_format(&e, "n1", out, sizeof out);

        (void)state;
        assert_int_equal(n, strlen(out));
        assert_string_equal(out, "PRIORITY=5\nSYSLOG_IDENTIFIER=triarch-agent\nMESSAGE_ID=" JOURNAL_ID_STATE
                                 "\nMESSAGE=two lines\nTRIARCH_NODE=n1\nTRIARCH_WHAT=state\n"
                                 "TRIARCH_TO=active\nTRIARCH_REASON=r  PRIORITY=0\n");
        for (size_t size = 1; size <= n; size++)
                assert_int_equal(journal_format(&e, "n1", out, size), 0);
        assert_int_equal(journal_format(&e, "n1", out, n + 1), n);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_json),
                cmocka_unit_test(test_json_of_the_active_and_of_one_that_waits),
                cmocka_unit_test(test_metrics),
                cmocka_unit_test(test_certificate_metrics),
                cmocka_unit_test(test_etcd_that_is_down_has_no_leader),
                cmocka_unit_test(test_only_a_fresh_record_names_the_lock_holder),
                cmocka_unit_test(test_disk_metrics_need_a_fresh_measurement),
                cmocka_unit_test(test_a_backup_knows_whether_the_vip_has_an_owner),
                cmocka_unit_test(test_members_json),
                cmocka_unit_test(test_members_metrics),
                cmocka_unit_test(test_the_generation_of_a_recovery_is_exact),
                cmocka_unit_test(test_history_keeps_the_newest),
                cmocka_unit_test(test_journal_datagram),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
