/* The path of a node's failure from the published state to `triarch status`, the page and the metrics. */
#include "agent/base/common/jread.h"
#include "agent/failover/status/html_page.h"
#include "tests/unit/cli/status_print.h"
#include "tests/unit/report_world.h"
#include "tests/unit/tree_file.h"
#include <errno.h>

struct outputs {
        char *json, *status, *page, *metrics;
};

static void outputs_done(struct outputs *o) {
        free(o->json);
        free(o->status);
        free(o->page);
        free(o->metrics);
}

static struct outputs outputs_of(const struct loss_state *nodes) {
        static char text[] = "text";
        CLEANUP(freep) struct world *w = calloc(1, sizeof *w);
        CLEANUP(jread_decref) json_t *report = NULL;
        struct outputs o;
        size_t size;
        FILE *f;

        assert_non_null(w);
        snapshot_sealed(w);
        w->config.cluster = true;
        w->config.cert_dir = w->config.kubernetes_version = w->config.advertise_address = text;
        w->report.nodes = nodes;
        assert_int_equal(html_page(&w->report, &(struct html_options){ 0 }, &o.page, &size), 0);
        assert_int_equal(report_metrics(&w->report, &o.metrics, &size), 0);
        assert_int_equal(report_json(&w->report, &o.json, &size), 0);
        report = jread_parse(o.json, size);
        assert_non_null(f = open_memstream(&o.status, &size));
        print_status(f, report, (struct status){ 0 });
        fclose(f);
        return o;
}

static void test_every_output_has_node_evidence_and_action(void **state) {
        static const struct {
                struct loss_entry entry;
                const char *state, *evidence, *action, *labels;
        } rows[] = {
                { { "w1", .action = LOSS_NONE },
                  "w1 is not ready",
                  "Kubernetes reports the Node as not ready",
                  "left to Kubernetes",
                  "{node=\"w1\",evidence=\"condition\",action=\"none\"} 1" },
                { { "w1", true, .action = LOSS_REPORTED, .votes = 2 },
                  "w1 is unreachable",
                  "2 of 3 members get no answer",
                  "only CoreDNS",
                  "evidence=\"probe\",action=\"reported\"" },
                { { "w1", true, .action = LOSS_TOO_MANY, .votes = 3 },
                  "w1 is unreachable",
                  "3 of 3",
                  "too many nodes",
                  "action=\"too-many\"" },
                { { "w1", true, .action = LOSS_HELD_DOWN, .votes = 3 },
                  "w1 is unreachable",
                  "3 of 3",
                  "only just returned",
                  "action=\"held-down\"" },
                { { "w1", true, .action = LOSS_BLOCKED, .votes = 3 },
                  "w1 is unreachable",
                  "3 of 3",
                  "failed to withdraw",
                  "action=\"blocked\"" },
                { { "w1", true, .action = LOSS_WITHDRAWN, .votes = 3 },
                  "w1 is unreachable",
                  "3 of 3",
                  "withdrawn from the Services",
                  "votes{node=\"w1\"} 3" },
                { { "w1", .action = LOSS_NOT_READY, .votes = 3, .lease_stale = true },
                  "`triarch node out-of-service w1`",
                  "has not renewed its Lease",
                  "marked as not ready",
                  "evidence=\"probe-and-lease\",action=\"marked-not-ready\"" },
                { { "w1", .out_of_service = true },
                  "w1 is out of service, not ready",
                  "not ready",
                  "detaches their volumes",
                  "action=\"out-of-service\"" },
                { { "w1", true, .out_of_service = true },
                  "w1 is out of service:",
                  OUT_OF_SERVICE_TAINT,
                  "until the taint is removed",
                  "evidence=\"taint\"" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct loss_state s = { .members = 3, .v = { rows[i].entry }, .n = 1 };
                CLEANUP(outputs_done) struct outputs o = outputs_of(&s);
                const char *const texts[] = { o.status, o.page, o.json };

                for (size_t k = 0; k < ARRAY_SIZE(texts); k++) {
                        assert_contains(texts[k], "w1");
                        assert_contains(texts[k], rows[i].evidence);
                        assert_contains(texts[k], rows[i].action);
                }
                assert_contains(o.status, rows[i].state);
                assert_contains(o.metrics, rows[i].labels);
        }
}

static void test_setting_is_mentioned_unless_in_effect(void **state) {
        CLEANUP(outputs_done)
        struct outputs on = outputs_of(&(struct loss_state){ .mode = NODE_FAILOVER_ENABLED });
        CLEANUP(outputs_done)
        struct outputs report = outputs_of(&(struct loss_state){ .mode = NODE_FAILOVER_REPORT });
        CLEANUP(outputs_done)
        struct outputs off = outputs_of(&(struct loss_state){ .mode = NODE_FAILOVER_DISABLED });
        CLEANUP(outputs_done)
        struct outputs large =
                outputs_of(&(struct loss_state){ .mode = NODE_FAILOVER_ENABLED, .too_large = true });

        (void)state;
        assert_null(strstr(on.status, "nodeFailover"));
        assert_contains(on.metrics, "triarch_node_failover_mode{mode=\"enabled\"} 1");
        assert_contains(report.status, "\nfailover nodeFailover is `report`");
        assert_contains(off.status, "\nfailover nodeFailover is `disabled`");
        assert_contains(large.status, "exceeds its limits");
}

static void test_unknown_state_has_no_counts(void **state) {
        CLEANUP(outputs_done) struct outputs o = outputs_of(NULL);

        (void)state;
        assert_contains(o.status, "\nnodes    unknown");
        assert_contains(o.metrics, "\ntriarch_nodes_watched 0");
        assert_null(strstr(o.metrics, "triarch_nodes_not_ready"));
}

static void test_full_list_with_wrong_clocks(void **state) {
        struct loss_state s = { .nodes = 200, .not_ready = 100, .n = LOSS_STATE_NODES };
        CLEANUP(outputs_done) struct outputs o = { 0 };

        (void)state;
        for (size_t i = 0; i < s.n; i++)
                snprintf(s.v[i].name, sizeof s.v[i].name, "w%zu", i);
        s.v[0].since = -1;
        s.v[1].since = time(NULL) + 86400;
        o = outputs_of(&s);
        assert_contains(o.status, "w0 is not ready: ");
        assert_contains(o.status, "w1 is not ready: ");
        assert_contains(o.status, "w63 is not ready");
        assert_contains(o.status, "100 of 200 nodes are not ready");
}

static void test_malformed_state_is_rejected(void **state) {
        struct loss_state s = { .n = 1 };
        CLEANUP(jread_decref) json_t *o = loss_state_json(&s);

        (void)state;
        assert_int_equal(loss_state_read(o, &s), 0);
        json_object_set_new(json_array_get(json_object_get(o, "failures"), 0), "action",
                            json_string("other"));
        assert_int_equal(loss_state_read(o, &s), -EBADMSG);
        assert_int_equal(loss_state_read(NULL, &s), -EBADMSG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_every_output_has_node_evidence_and_action),
                cmocka_unit_test(test_setting_is_mentioned_unless_in_effect),
                cmocka_unit_test(test_unknown_state_has_no_counts),
                cmocka_unit_test(test_full_list_with_wrong_clocks),
                cmocka_unit_test(test_malformed_state_is_rejected),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
