/* The oldest supported release: the comparison, and what a preview and `status` make of it. */
#include "agent/base/common/node_findings.h"
#include "agent/base/common/release.h"
#include "agent/lifecycle/node/report.h"
#include "agent/lifecycle/node/workers/preview.h"
#include "tests/unit/kube_objects.h"
#include "version.h"

static void test_versions(void **state) {
        static const char *const supported[] = {
                RELEASE_OLDEST, TRIARCH_VERSION, "0.7.0+20270108.101500.gef3a7ef01234.modified",
                "0.7.1",        "0.10.0",        "1.0.0",
        };
        static const char *const too_old[] = { "0.6.0", "0.6.99", "0.6.0+20270108.101500.gef3a7ef01234",
                                               "0.1.0" };
        static const char *const unknown[] = {
                NULL,     "",       "0.6",  "0.6.",    "0.6.0.1",         "v0.6.0",
                "0.-6.0", " 0.6.0", "0..0", "0.6.0 x", "0.6.0+1; reboot", "0.99999999999999999999.0",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(supported); i++)
                assert_int_equal(release_support_of(supported[i]), RELEASE_SUPPORTED);
        for (size_t i = 0; i < ARRAY_SIZE(too_old); i++)
                assert_int_equal(release_support_of(too_old[i]), RELEASE_TOO_OLD);
        for (size_t i = 0; i < ARRAY_SIZE(unknown); i++)
                assert_int_equal(release_support_of(unknown[i]), RELEASE_UNKNOWN);
}

/* `level` is that of the only finding, which contains `text`. Without a text, there is no finding. */
static void expect_finding(const json_t *findings, enum finding_level level, const char *text) {
        size_t at = 0;
        const char *found = finding_next(findings, level, &at);

        assert_int_equal(json_array_size(findings), text != NULL);
        if (text && (!found || !strstr(found, text)))
                fail_msg("wanted \"%s\", got %s", text, json_dumps(findings, 0));
}

static void test_masters(void **state) {
        static const struct {
                const char *absent; /* a field that the answer lacks besides "release" */
                const char *stated, *of_agent;
                enum record_kind kind;
                struct proposal proposal;
                bool only_drift;
                enum finding_level level;
                const char *text;
        } rows[] = {
                { .stated = TRIARCH_VERSION },
                { .stated = "0.9.0", .absent = "keyRing" },
                { .stated = "0.7.0", .of_agent = "0.6.0" },
                { .of_agent = "0.7.0" },
                { .of_agent = "0.6.0", .absent = "done" },
                { .level = FINDING_NOTE, .text = "release of n2 is unknown" },
                { .of_agent = "next", .level = FINDING_NOTE, .text = "release of n2 is unknown" },
                { .of_agent = "0.6.0",
                  .level = FINDING_ERROR,
                  .text = "n2 runs triarch 0.6.0, which is too old" },
                { .stated = "0.6.0", .kind = RECORD_UPGRADE, .level = FINDING_ERROR, .text = "Upgrade the" },
                { .absent = "imageTags", .level = FINDING_ERROR, .text = "n2 runs triarch 0.4.0 or earlier" },
                { .of_agent = "0.6.0", .proposal.undoes = true, .level = FINDING_WARNING, .text = "too old" },
                { .of_agent = "0.6.0",
                  .proposal.undoes_rotation = true,
                  .level = FINDING_WARNING,
                  .text = "too old" },
                { .of_agent = "0.6.0",
                  .kind = RECORD_DOWNGRADE,
                  .level = FINDING_WARNING,
                  .text = "too old" },
                { .of_agent = "0.6.0", .only_drift = true, .level = FINDING_WARNING, .text = "too old" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                OBJECT(answers, "[{'node': 'n2', 'done': true}]");
                OBJECT(members, "[{'name': 'n1', 'version': '0.7.0'}, {'name': 'n2', 'version': '%s'}]",
                       rows[i].of_agent ?: "");
                OBJECT(route, "%s", rows[i].only_drift ? "[]" : "[{}]");
                OBJECT(findings, "[]");
                const struct preview p = { .request = { .kind = rows[i].kind, .route = route },
                                           .proposal = &rows[i].proposal,
                                           .answers = answers,
                                           .findings = findings };
                json_t *answer = json_array_get(answers, 0);

                preview_add_release(answer);
                assert_int_equal(json_object_del(answer, "release"), 0);
                json_object_del(answer, rows[i].absent);
                if (rows[i].stated)
                        json_object_set_new(answer, "release", json_string(rows[i].stated));
                preview_check_releases(&p, rows[i].of_agent ? members : NULL);
                expect_finding(findings, rows[i].level, rows[i].text);
        }
}

static void test_command_of_an_older_master(void **state) {
        OBJECT(members,
               "[{'name': 'n1', 'version': '0.7.0'}, {'name': 'n2', 'version': '0.6.0'}, {'name': 'n3'},"
               " {'name': 'n2', 'version': '0.6.0'}]");
        OBJECT(route, "[{}]");
        OBJECT(findings, "[]");

        (void)state;
        preview_check_for_asker(&(struct preview_request){ .kind = RECORD_CONFIG }, "n1", members, findings);
        preview_check_for_asker(&(struct preview_request){ .kind = RECORD_DOWNGRADE, .route = route }, "n1",
                                members, findings);
        expect_finding(findings, FINDING_ERROR, NULL);
        preview_check_for_asker(&(struct preview_request){ .kind = RECORD_CONFIG, .route = route }, "n1",
                                members, findings);
        expect_finding(findings, FINDING_ERROR, "n2 runs triarch 0.6.0");
}

static void add_worker(json_t *nodes, const char *name, const char *release) {
        struct node_report report = { 0 };
        json_t *node;

        snprintf(report.release, sizeof report.release, "%s", release);
        node = node_report_patch(&report);
        json_object_set_new(json_object_get(node, "metadata"), "name", json_string(name));
        json_array_append_new(nodes, node);
}

static void test_workers(void **state) {
        OBJECT(nodes, "[{'metadata': {'name': 'manual'}}]");
        OBJECT(findings, "[]");

        (void)state;
        add_worker(nodes, "w1", "0.7.0");
        add_worker(nodes, "w2", "");
        workers_preview_releases(nodes, findings);
        expect_finding(findings, FINDING_WARNING, NULL);
        add_worker(nodes, "w3", "0.6.0");
        add_worker(nodes, "w4", "0.5.0");
        workers_preview_releases(nodes, findings);
        expect_finding(findings, FINDING_WARNING, "on these workers: w3 (0.6.0), w4 (0.5.0). The oldest");
}

static void test_status(void **state) {
        CLEANUP(node_findings_done) struct node_findings all = { 0 };

        (void)state;
        node_findings_check_release(&all, "n1", TRIARCH_VERSION);
        node_findings_check_release(&all, "n2", "0.6.0");
        node_findings_check_release(&all, "n2", "0.6.0");
        node_findings_check_release(&all, "n3", "");
        assert_int_equal(all.n, 1);
        assert_string_equal(all.v->node, "n2");
        assert_string_equal(all.v->message, "triarch 0.6.0 is too old. " RELEASE_ADVICE);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_versions),
                cmocka_unit_test(test_masters),
                cmocka_unit_test(test_command_of_an_older_master),
                cmocka_unit_test(test_workers),
                cmocka_unit_test(test_status),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
