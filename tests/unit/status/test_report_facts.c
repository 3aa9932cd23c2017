/* The agent's verdict when its sources stop, one at a time and in every combination. */
#include "agent/base/common/node_findings.h"
#include "agent/failover/status/report_cluster.h"
#include "agent/failover/status/report_facts.h"
#include "tests/unit/report_world.h"

enum source { STATES, DATES, FINDINGS, SUMMARY, SPACE, LEASE, ECHO, INFO, SOURCES };
enum trouble { NONE, SCHEDULER, PEER_SCHEDULER, EXPIRED, HALTED, FULL, CLOCK, TROUBLES };

struct cluster { /* three masters, of which n2 reports */
        struct world w;
        struct member_info own, peer;
        struct summary summary;
        struct expiry expiry;
        struct loss_state nodes;
        struct facts_tracker tracker;
        struct status_verdict verdict;
};

static void make_healthy(struct cluster *c) {
        static char text[] = "text";
        const struct health_params params = { .fall = 1, .rise = 1, .enabled[HEALTH_LINK] = true };
        struct world *w = &c->w;

        snapshot_sealed(w);
        health_init(&w->health, &params, 0);
        health_report(&w->health, HEALTH_LINK, HEALTH_OK, HEALTH_FAULT_NONE, "", 0);
        health_tick(&w->health, SEC(10));
        w->health.params.enabled[HEALTH_API_SERVER] = w->health.params.enabled[HEALTH_ETCD] = true;
        w->health.item[HEALTH_API_SERVER].class = w->health.item[HEALTH_ETCD].class = VRRP_HEALTHY;
        w->config.cluster = true;
        w->config.cert_dir = w->config.kubernetes_version = text;
        w->transport.keys_problem = "";
        w->report.clock = NULL;
        for (struct report_member *m = w->transport.members; m < w->transport.members + 3; m++) {
                *m = (struct report_member){ .id = m->id,
                                             .name = m->name,
                                             .address = m->address,
                                             .self = m->self,
                                             .session = true,
                                             .known = true,
                                             .class = VRRP_HEALTHY,
                                             .reason = "",
                                             .compared = !m->self,
                                             .info = &c->peer };
                for (enum health_check k = 0; k < HEALTH_CHECKS; k++)
                        m->checks[k].enabled = true;
        }
        c->own = c->peer = (struct member_info){};
        c->summary = (struct summary){};
        c->expiry = (struct expiry){ .v[0] = { "apiserver", w->report.wall.tv_sec + 9999999 }, .n = 1 };
        w->report.info = &c->own;
        w->report.summary = &c->summary;
        w->report.expiry = &c->expiry;
        w->report.nodes = &c->nodes;
        w->report.sources = (struct report_sources){
                .watcher_is_due = true, .components = true, .findings = true, .reads = true
        };
}

static void cause(struct cluster *c, enum trouble trouble) {
        if (trouble == SCHEDULER || trouble == PEER_SCHEDULER)
                (trouble == SCHEDULER ? &c->own : &c->peer)->components.v[COMPONENT_SCHEDULER].state =
                        COMPONENT_NOT_RUNNING;
        if (trouble == EXPIRED) {
                snprintf(c->own.certificate, sizeof c->own.certificate, "apiserver");
                c->own.certificate_ends_s = c->expiry.v[0].ends = 1;
        }
        c->summary.lock_halted = trouble == HALTED;
        if (trouble == FULL)
                c->w.report.space.size = c->w.report.space.in_use = c->w.report.space.quota;
        if (trouble == CLOCK)
                c->w.transport.members[0].system_s = 600;
}

static void take_away(struct cluster *c, unsigned sources) {
        struct report_member *members = c->w.transport.members;
        struct report *r = &c->w.report;

        if (sources >> STATES & 1) {
                r->sources.components = false;
                c->own.components = (struct components){};
        }
        if (sources >> DATES & 1) {
                c->expiry.n = 0;
                *c->own.certificate = '\0';
        }
        r->sources.findings &= !(sources >> FINDINGS & 1);
        r->sources.reads_refused = sources >> LEASE & 1;
        if (sources >> SUMMARY & 1)
                r->summary = NULL;
        if (sources >> SPACE & 1)
                r->space = (struct etcd_space){};
        members[0].compared &= !(sources >> ECHO & 1);
        if (sources >> INFO & 1)
                members[0].info = members[2].info = NULL;
}

static void pass(struct cluster *c, int seconds) {
        struct report *r = &c->w.report;
        struct report_cluster view;

        r->now_us += SEC(seconds);
        r->wall.tv_sec += seconds;
        c->summary.written_s = c->summary.checked_s = r->wall.tv_sec;
        facts_track(&c->tracker, r);
        r->facts = &c->tracker.now;
        report_cluster(r, &view);
        status_verdict(&view.status, &c->verdict);
}

static struct cluster *start(enum trouble trouble) {
        struct cluster *c = calloc(1, sizeof *c);

        assert_non_null(c);
        make_healthy(c);
        cause(c, trouble);
        return c;
}

static void check_loss(enum trouble trouble, unsigned sources) {
        CLEANUP(freep) struct cluster *c = start(trouble);
        struct status_verdict before;

        pass(c, 1);
        before = c->verdict;
        if (before.healthy != (trouble == NONE))
                fail_msg("trouble %d: %s", trouble, before.line);
        take_away(c, sources);
        pass(c, 1);
        if (c->verdict.healthy != before.healthy || c->verdict.tolerance > before.tolerance)
                fail_msg("trouble %d, at once without %#x: %s", trouble, sources, c->verdict.line);
        pass(c, FACTS_LIMIT_S);
        if (c->verdict.healthy || c->verdict.tolerance > before.tolerance)
                fail_msg("trouble %d, later without %#x: %s", trouble, sources, c->verdict.line);
        make_healthy(c);
        c->w.report.now_us = SEC(100);
        pass(c, 1);
        assert_true(c->verdict.healthy);
}

static void test_losing_sources_never_improves_the_verdict(void **) {
        for (enum trouble trouble = 0; trouble < TROUBLES; trouble++)
                for (unsigned sources = 1; sources < 1U << SOURCES; sources++)
                        check_loss(trouble, sources);
}

static void test_a_slow_start_is_no_alarm(void **) {
        CLEANUP(freep) struct cluster *c = start(NONE);

        take_away(c, ~0U);
        c->w.health.published = VRRP_FAILED;
        c->w.health.fault = HEALTH_FAULT_API_SERVER;
        pass(c, 1);
        pass(c, 600);
        c->w.health.published = VRRP_HEALTHY;
        c->w.health.fault = HEALTH_FAULT_NONE;
        pass(c, FACTS_LIMIT_S);
        assert_true(c->verdict.healthy);
        pass(c, 1);
        assert_true(c->verdict.unknown);
}

static void test_another_masters_gap_counts_unless_it_is_down(void **) {
        CLEANUP(freep) struct cluster *c = start(NONE);
        const struct member_info blind = { .missing = 1 << SUBJECT_COMPONENTS };
        struct report_member *n1 = &c->w.transport.members[0];

        n1->info = &blind;
        pass(c, 1);
        assert_non_null(strstr(c->verdict.line, "n1 cannot check the scheduler and controller manager"));
        assert_int_equal(c->verdict.tolerance, -1);
        for (unsigned i = 0; i < COMPONENTS; i++)
                c->own.components.v[i].state = c->peer.components.v[i].state = COMPONENT_HEALTHY;
        pass(c, 1);
        assert_int_equal(c->verdict.tolerance, 1); /* the other two suffice */
        assert_true(c->verdict.unknown);
        n1->class = VRRP_FAILED;
        n1->fault = HEALTH_FAULT_ETCD;
        pass(c, 1);
        assert_int_equal(facts_missing(&c->tracker.now), 0);
}

static void test_json_and_metrics_have_the_gap(void **) {
        CLEANUP(freep) struct cluster *c = start(NONE);
        CLEANUP(jread_decref) json_t *o = NULL;
        CLEANUP(freep) char *metrics = NULL;
        struct facts read;
        size_t size;

        pass(c, 1);
        take_away(c, 1 << ECHO);
        pass(c, 60);
        o = json_of(&c->w.report);
        read = facts_read(json_object_get(o, "unknown"));
        assert_int_equal(facts_missing(&read), 1 << SUBJECT_CLOCKS);
        assert_int_equal(read.v[SUBJECT_CLOCKS].age_s, 60);
        assert_non_null(strstr(read.v[SUBJECT_CLOCKS].reason, "the round trip to n1 takes over 1 s"));
        assert_int_equal(report_metrics(&c->w.report, &metrics, &size), 0);
        has_line(metrics, "triarch_subject_unknown{subject=\"clocks\"} 1");
        has_line(metrics, "triarch_subject_unknown{subject=\"rollout\"} 0");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_losing_sources_never_improves_the_verdict),
                cmocka_unit_test(test_a_slow_start_is_no_alarm),
                cmocka_unit_test(test_another_masters_gap_counts_unless_it_is_down),
                cmocka_unit_test(test_json_and_metrics_have_the_gap),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
