/* The parts of the status page that the browser test cannot reach: escaping of every text, the timeline's
 * limits and reasons, the INFO message and the file of events. */
#include "agent/failover/status/events_file.h"
#include "agent/failover/status/html_page.h"
#include "agent/failover/status/timeline_observe.h"
#include "tests/unit/report_world.h"
#include <errno.h>

#define HOSTILE "\"'><x>&\x1b\xff"
#define VIP     "10.0.0.9"

struct scene {
        struct world w; /* n2 holds the VIP, n1 is reachable, n3 is not */
        struct timeline timeline;
        struct summary summary;
        struct member_info info; /* of n1 */
};

static int set_up(void **state) {
        struct scene *s = *state = calloc(1, sizeof *s);

        if (!s)
                return -1;
        snapshot_sealed(&s->w);
        s->w.config.cluster = true;
        s->w.report.timeline = &s->timeline;
        s->w.report.summary = &s->summary;
        s->w.transport.members[0].info = &s->info;
        return 0;
}

static int tear_down(void **state) {
        free(*state);
        return 0;
}

static char *page_of(const struct scene *s, const char *range, const char *refresh) {
        char *page = NULL;
        size_t size;

        assert_int_equal(html_page(&s->w.report, &(struct html_options){ .range = range, .refresh = refresh },
                                   &page, &size),
                         0);
        assert_int_equal(strlen(page), size);
        return page;
}

static void contains(const char *page, const char *text) {
        if (!strstr(page, text))
                fail_msg("no \"%s\" in:\n%s", text, strstr(page, "<body"));
}

static void observe_after(struct scene *s, unsigned seconds) {
        s->w.report.wall.tv_sec += seconds;
        s->w.report.router_now_us += SEC(seconds);
        timeline_observe(&s->timeline, &s->w.report);
}

static void give_vip_to(struct scene *s, uint64_t id) {
        s->w.group.router.state = id == 2 ? VRRP_ACTIVE : VRRP_BACKUP;
        s->w.group.router.active_id = id;
        s->w.group.router.since_us = s->w.report.router_now_us;
        observe_after(s, 0);
}

static void test_every_text_is_escaped(void **state) {
        static char hostile[] = HOSTILE;
        struct scene *s = *state;
        CLEANUP(freep) char *page = NULL;
        size_t n = 0;

        s->w.config.node_name = s->w.config.cluster_name = hostile;
        s->w.transport.members[0].name = s->w.transport.members[0].reason = hostile;
        s->w.transport.keys_problem = s->w.report.balance_problem = s->w.vip.interface = hostile;
        s->w.transport.interface = hostile;
        s->w.transport.members[2].name = "`<x>`";
        s->info = (struct member_info){ HOSTILE, HOSTILE, HOSTILE, .groups = { { 9, true, 0, HOSTILE } },
                                        .n_groups = 1 };
        s->summary = (struct summary){ .checked_s = 1,
                                       .desired = 2,
                                       .stage = HOSTILE,
                                       .waits_for = HOSTILE,
                                       .step = HOSTILE,
                                       .why = HOSTILE,
                                       .failed_on = HOSTILE,
                                       .failure = HOSTILE,
                                       .lock_holder = HOSTILE,
                                       .lock_step = HOSTILE };
        history_add(&s->w.history, s->w.report.wall, HOSTILE, HOSTILE, HOSTILE, HOSTILE);
        give_vip_to(s, 2);
        give_vip_to(s, 1);
        page = page_of(s, HOSTILE, HOSTILE);
        assert_null(strstr(page, "<x"));
        assert_null(strpbrk(page, "\x1b\xff"));
        for (const char *p = page; (p = strstr(p, "&#34;&#39;&#62;&#60;x&#62;&#38;")); p++)
                n++;
        assert_true(n >= 26); /* the texts did reach the page */
        contains(page, "</html>");
}

static void test_reload_and_range(void **state) {
        struct scene *s = *state;
        CLEANUP(freep) char *live = NULL, *paused = NULL;

        give_vip_to(s, 1);
        give_vip_to(s, 2);
        observe_after(s, 1800);
        live = page_of(s, NULL, NULL);
        paused = page_of(s, "1m", "off");
        contains(live, "<noscript><meta http-equiv=\"refresh\" content=\"5; url=?refresh=on\">");
        contains(live, "aria-current=\"true\">1h<");
        contains(live, "<circle cx=\"50.00%\"");
        assert_null(strstr(paused, "http-equiv"));
        contains(paused, "No failover in this range");
}

static void test_all_events_are_updated(void **state) {
        struct scene *s = *state;
        CLEANUP(freep) char *newest = NULL, *all = NULL;
        size_t size;

        for (int i = 0; i < 10; i++)
                history_add(&s->w.history, s->w.report.wall, "notice", "", "", i ? "later" : "the oldest");
        newest = page_of(s, "1h", NULL);
        assert_null(strstr(newest, "the oldest"));
        contains(newest, "href=\"?range=1h&#38;show=all&#38;refresh=on#events\">Show all 11 events");
        assert_int_equal(html_page(&s->w.report, &(struct html_options){ .show = "all" }, &all, &size), 0);
        contains(all, "the oldest");
        contains(all, "content=\"5; url=?show=all&#38;refresh=on\"");
}

static void test_commands_have_no_backticks(void **state) {
        static const char text[] = "run `it`";
        struct scene *s = *state;
        struct loss_state nodes = { .n = 1, .v = { { .name = "w1", .action = LOSS_BLOCKED } } };
        CLEANUP(freep) char *page = NULL;

        s->w.report.nodes = &nodes;
        s->w.transport.members[0].class = VRRP_DEGRADED;
        s->w.transport.members[0].reason = s->w.transport.keys_problem = s->w.report.balance_problem = text;
        s->summary = (struct summary){ .checked_s = 1,
                                       .desired = 2,
                                       .stage = "masters",
                                       .waits_for = "n1",
                                       .why = "run `it`",
                                       .failed_on = "n1",
                                       .failure = "run `it`" };
        history_add(&s->w.history, s->w.report.wall, "notice", "", "", text);
        page = page_of(s, NULL, NULL);
        contains(page, "<p>run <code>it</code></p></li>");
        assert_null(strchr(strstr(page, "<body"), '`'));
}

static void test_rollout_and_stale_facts(void **state) {
        struct scene *s = *state;
        CLEANUP(freep) char *page = NULL, *text = NULL;
        const struct summary written = { .checked_s = s->w.report.wall.tv_sec - 300,
                                         .current = 3,
                                         .desired = 4,
                                         .kind = "upgrade",
                                         .stage = "masters",
                                         .masters_done = 1,
                                         .masters = 3,
                                         .waits_for = "n1",
                                         .step = "etcd",
                                         .why = "two\nlines \xe5\x90" };

        assert_non_null(text = summary_render(&written));
        assert_int_equal(summary_parse(text, strlen(text), &s->summary), 0);
        s->info = (struct member_info){ .takes_snapshots = true,
                                        .snapshot_s = s->w.report.wall.tv_sec - 259200 };
        page = page_of(s, NULL, NULL);
        contains(page, "Kubernetes version change from generation 3 to 4");
        contains(page, "1 of 3 done");
        contains(page, "Waiting for <b>n1</b>: etcd: two lines");
        contains(page, "This state is 5 min old");
        contains(page, "3 days ago, overdue");
        contains(page, "close to the quota");
}

static const struct timeline_change *owner(const struct scene *s) {
        const struct timeline_change *c = timeline_current(&s->timeline, TIMELINE_OWNER, VIP);

        assert_non_null(c);
        return c;
}

static void test_reasons(void **state) {
        struct scene *s = *state;

        give_vip_to(s, 1);
        assert_int_equal(owner(s)->since_ms, 0);
        give_vip_to(s, 2);
        assert_string_equal(owner(s)->reason, "");
        s->w.transport.members[0].session = false;
        observe_after(s, 3);
        assert_string_equal(owner(s)->reason, "n1 became unreachable");

        /* An owner that is known to this node explains a move that it did not see. */
        s->w.transport.members[0].session = true;
        timeline_add(&s->timeline, &(struct timeline_change){ .kind = TIMELINE_GAP });
        s->info = (struct member_info){ .groups = { { 9, true, 60000, "why" } },
                                        .n_groups = 1,
                                        .at_us = s->w.report.router_now_us - SEC(1) };
        give_vip_to(s, 1);
        assert_string_equal(owner(s)->reason, "why");
        assert_int_equal(owner(s)->since_ms, report_wall_ms(&s->w.report) - 61000);

        /* A later outage is not the reason. */
        s->info.n_groups = 0;
        give_vip_to(s, 2);
        observe_after(s, 60);
        s->w.transport.members[0].session = false;
        observe_after(s, 1);
        assert_string_equal(owner(s)->reason, "");
}

static void test_full_timeline_keeps_what_still_applies(void **state) {
        struct scene *s = *state;

        timeline_set(&s->timeline, TIMELINE_OWNER, VIP, "n1", 1);
        for (int i = 0; i < 3 * TIMELINE_SIZE; i++)
                timeline_set(&s->timeline, TIMELINE_HEALTH, "n2", i % 2 ? "healthy" : "failed", 2 + i);
        assert_int_equal(s->timeline.n, TIMELINE_SIZE);
        assert_int_equal(owner(s)->at_ms, 1);
        assert_int_equal(s->timeline.v[1].at_ms, 2 * TIMELINE_SIZE + 3);
}

static void test_events_survive(void **state) {
        CLEANUP(freep) struct scene *next = calloc(1, sizeof *next);
        CLEANUP(freep) char *text = NULL;
        struct scene *s = *state;

        history_add(&s->w.history, (struct timespec){ 7, 8000000 }, "notice", "", "", HOSTILE);
        give_vip_to(s, 2);
        assert_non_null(text = events_render(&s->w.history, &s->timeline, 99));
        assert_int_equal(events_parse(text, strlen(text) - 1, &next->w.history, &next->timeline), -EBADMSG);
        assert_int_equal(events_parse(text, strlen(text), &next->w.history, &next->timeline), 0);
        assert_int_equal(history_count(&next->w.history), 2);
        assert_string_equal(history_at(&next->w.history, 0)->to, "active");
        assert_int_equal(history_at(&next->w.history, 1)->wall.tv_nsec, 8000000);
        assert_int_equal(next->timeline.n, s->timeline.n + 1);
        assert_int_equal(timeline_end(&next->timeline, &next->timeline.v[0])->at_ms, 99);
        assert_null(timeline_current(&next->timeline, TIMELINE_OWNER, VIP));
}

static void fill(char *text, size_t size) {
        memset(text, 'x', size - 1);
}

static void test_info_message(void **state) {
        struct member_info info = { .certificate_ends_s = 4102444800, .n_groups = INFO_GROUPS }, got;
        uint8_t message[INFO_MESSAGE_MAX + 1] = { 0 };
        struct exchange_message other;
        size_t size;

        (void)state;
        fill(info.version, INFO_WORD);
        fill(info.kubernetes, INFO_WORD);
        fill(info.certificate, INFO_WORD);
        for (size_t i = 0; i < INFO_GROUPS; i++)
                fill(info.groups[i].reason, INFO_REASON);
        info.registration = REGISTRATION_NO_LABEL;
        info.missing = 1 << SUBJECT_READ_PROBE;
        info.components.v[COMPONENT_SCHEDULER] =
                (struct component_status){ COMPONENT_NO_ACCESS, LEADER_NONE };
        for (unsigned i = 0; i <= INFO_CONFLICTS; i++)
                conflicts_add(
                        &info.conflicts,
                        &(struct conflict){ { AF_INET6, { [15] = (uint8_t)i } }, { 2, [5] = 4 }, i > 0 });
        size = info_encode(&info, message);
        assert_int_equal(size, INFO_MESSAGE_MAX);
        assert_true(40 + 8 + VRRP_SEAL_HEADER + size + VRRP_TAG_SIZE <= 1280);
        assert_true(info_decode(message, size + 1, &got)); /* a newer release may append fields */
        assert_int_equal(got.certificate_ends_s, info.certificate_ends_s);
        assert_string_equal(got.groups[INFO_GROUPS - 1].reason, info.groups[0].reason);
        assert_int_equal(got.registration, info.registration);
        assert_memory_equal(&got.components, &info.components, sizeof got.components);
        assert_int_equal(got.conflicts.n, INFO_CONFLICTS);
        assert_memory_equal(got.conflicts.v, info.conflicts.v, INFO_CONFLICTS * sizeof *got.conflicts.v);
        assert_int_equal(got.missing, info.missing);
        assert_true(info_decode(message, --size, &got)); /* from a release without the subjects */
        assert_int_equal(got.missing, 0);
        assert_false(info_decode(message, size - 1, &got));
        size -= 1 + INFO_CONFLICTS * 23;      /* from a release without the conflicts */
        message[size - 2] = COMPONENT_STATES; /* from a newer release */
        assert_true(info_decode(message, size, &got));
        assert_int_equal(got.components.v[COMPONENT_SCHEDULER].state, COMPONENT_UNKNOWN);
        assert_true(info_decode(message, size - 5, &got)); /* from an older release */
        assert_int_equal(got.registration, REGISTRATION_UNKNOWN);
        assert_false(info_decode(message, size - 6, &got));
        assert_false(info_decode(message, size - 1, &got));
        assert_false(exchange_decode(message, size, &other)); /* the decoder that older releases have */
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, set_up, tear_down)

static void test_service_addresses_have_headings(void **state) {
        static const struct report_services services = { .problem = "" };
        CLEANUP(freep) char *page = NULL;
        struct scene *s = *state;

        s->w.report.services = &services;
        page = page_of(s, NULL, NULL);
        contains(page, "<span>Address</span><span>Service and traffic policy</span><span>Held by</span>");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                TEST(test_every_text_is_escaped),
                TEST(test_service_addresses_have_headings),
                TEST(test_reload_and_range),
                TEST(test_all_events_are_updated),
                TEST(test_commands_have_no_backticks),
                TEST(test_rollout_and_stale_facts),
                TEST(test_reasons),
                TEST(test_full_timeline_keeps_what_still_applies),
                TEST(test_events_survive),
                TEST(test_info_message),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
