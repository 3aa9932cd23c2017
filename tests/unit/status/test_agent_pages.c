/* Checks the reference pages against the agent's output: the table of docs/reference/metrics.md is generated
 * from the metrics, and docs/reference/json.md must list every field of the status report with its type. */
#include "agent/base/common/node_findings.h"
#include "tests/unit/doc_page.h"
#include "tests/unit/report_world.h"

#define METRICS_PAGE "docs/reference/metrics.md"
#define JSON_PAGE    "docs/reference/json.md"

/* Sets up a report that has every optional part. */
static void full_report(struct world *w) {
        static const struct expiry expiry = { .n = 1, .v = { { .name = "apiserver", .ends = 1 } } };
        static const struct summary summary = {
                .takes_snapshots = true, .snapshot_s = 1, .checked_s = 1795408730, .lock_holder = "n1"
        };
        static const struct service_table table = { .n_refusals = 1 };
        static const struct report_services services = {
                .v = { { .service = "ns/a", .policy = "Local", .owner = "" } },
                .n = 1,
                .table = &table,
                .problem = ""
        };
        static const struct loss_state nodes = { .v = { { .name = "w1" } }, .n = 1 };
        static const struct takeover_problems takeover = { .n = 1 };
        static struct node_finding finding;
        static const struct node_findings findings = { .v = &finding, .n = 1 };
        static const struct member_info info = { .kubernetes = "v1.33.4",
                                                 .components.v = { { COMPONENT_HEALTHY, LEADER_ELECTED } } };
        static char text[] = "text";

        snapshot_sealed(w);
        w->etcd.is_learner = ETCD_FLAG_NO;
        w->config.cluster = w->config.api_load_balancing = true;
        w->config.cert_dir = w->config.kubernetes_version = w->config.advertise_address = text;
        w->report.expiry = &expiry;
        w->report.disk.measured_us = w->report.now_us;
        w->report.conflicts.n = 1;
        w->report.findings = &findings;
        w->report.summary = &summary;
        w->report.services = &services;
        w->report.nodes = &nodes;
        w->report.info = &info;
        w->report.takeover = &takeover;
        w->transport.unknown_sender_us = w->transport.unauthenticated_us = w->transport.gen_us = 1;
        w->transport.members[0].checks[HEALTH_ETCD].enabled = true;
        w->transport.members[0].system_s = 5;
        w->transport.members[0].has_source = true;
        w->report.balance_problem = "";
}

/* Prints the label names of a sample such as name{a="1",b="2"} 3. */
static void print_labels(FILE *out, const char *sample) {
        const char *s = sample + strcspn(sample, "{ ");

        for (bool first = true; *s == '{' || *s == ','; first = false) {
                size_t n = strcspn(++s, "=");

                fprintf(out, "%s`%.*s`", first ? "" : ", ", (int)n, s);
                s = strchr(s + n + 2, '"') + 1;
        }
}

static void test_metrics_page_is_up_to_date(void **state) {
        CLEANUP(freep) char *page = doc_read(METRICS_PAGE), *metrics = NULL, *table = NULL;
        CLEANUP(freep) struct world *w = malloc(sizeof *w);
        size_t size, table_size;
        FILE *out = open_memstream(&table, &table_size);

        (void)state;
        full_report(w);
        assert_int_equal(report_metrics(&w->report, &metrics, &size), 0);
        fputs("| Metric | Type | Labels | Meaning |\n| --- | --- | --- | --- |\n", out);
        for (const char *s = metrics; (s = strstr(s, "# HELP ")); s++) {
                char name[128], help[256], type[16];
                int sample = 0;

                assert_int_equal(
                        sscanf(s, "# HELP %127s %255[^\n] # TYPE %*s %15s %n", name, help, type, &sample), 3);
                if (strncmp(s + sample, name, strlen(name)) != 0)
                        fail_msg("full_report() produces no sample of %s", name);
                fprintf(out, "| `%s` | %s | ", name, type);
                print_labels(out, s + sample);
                fprintf(out, " | %s |\n", help);
        }
        assert_int_equal(fclose(out), 0);
        doc_set_table(&page, "Metrics", table);
        doc_expect(METRICS_PAGE, page);
}

static void expect_word(const char *page, const char *word) {
        char quoted[64];

        snprintf(quoted, sizeof quoted, "`%s`", word);
        if (!strstr(page, quoted))
                fail_msg("the page does not list the value %s", quoted);
}

static void test_pages_list_the_enumerations(void **state) {
        static const char *const paths[] = { METRICS_PAGE, JSON_PAGE };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(paths); i++) {
                CLEANUP(freep) char *page = doc_read(paths[i]);

                for (enum health_check c = 0; c < HEALTH_CHECKS; c++)
                        expect_word(page, health_check_name(c));
                for (enum health_outcome o = 0; o < HEALTH_OUTCOMES; o++)
                        expect_word(page, health_outcome_name(o));
                for (enum vrrp_class c = VRRP_HEALTHY; c <= VRRP_FAILED; c++)
                        expect_word(page, health_class_name(c));
                for (enum vrrp_state s = VRRP_INIT; s <= VRRP_ACTIVE; s++)
                        expect_word(page, vrrp_fsm_state_name(s));
                for (enum vrrp_seal_verdict v = VRRP_SEAL_OK + 1; v < VRRP_SEAL_N_VERDICTS; v++)
                        expect_word(page, report_seal_verdict(v));
                for (enum component_state s = 0; s < COMPONENT_STATES; s++)
                        expect_word(page, component_state_words[s]);
                for (enum node_registration r = 0; r < REGISTRATION_STATES; r++)
                        expect_word(page, registration_words[r]);
        }
}

static const char *type_name(const json_t *value) {
        if (json_is_object(value))
                return "object";
        if (json_is_array(value))
                return "list";
        if (json_is_boolean(value))
                return "boolean";
        if (json_is_number(value))
                return "number";
        return json_is_null(value) ? "null" : "string";
}

/* Copies the second cell of the row whose first cell lists the field. */
static void find_type(const char *table, const char *path, char type[64]) {
        char quoted[160], fields[512];

        snprintf(quoted, sizeof quoted, "`%s`", path);
        for (const char *row = table; (row = strstr(row, "\n| ")); row++)
                if (sscanf(row, "\n| %511[^|]| %63[^|]", fields, type) == 2 && strstr(fields, quoted))
                        return;
        *type = '\0';
}

/* Checks that each field has a row whose second cell names its type. */
static void expect_rows(const char *table, const char *prefix, json_t *object) {
        const char *key;
        json_t *value;

        json_object_foreach(object, key, value) {
                char path[128], text[160], type[64];

                snprintf(path, sizeof path, "%s%s", prefix, key);
                find_type(table, path, type);
                if (!strstr(type, type_name(value)))
                        fail_msg(JSON_PAGE " does not list %s as %s", path, type_name(value));
                snprintf(text, sizeof text, "%s%s.", path, json_is_array(value) ? "[]" : "");
                if (strcmp(path, "vip") != 0) /* a copy of vips[0] */
                        expect_rows(table, text, value);
                for (size_t i = 0; i < json_array_size(value); i++)
                        expect_rows(table, text, json_array_get(value, i));
        }
}

static void test_json_page_lists_the_report(void **state) {
        static void (*const worlds[])(struct world *) = { snapshot, full_report };
        CLEANUP(freep) char *page = doc_read(JSON_PAGE), *table = NULL;
        CLEANUP(freep) struct world *w = malloc(sizeof *w);
        const char *end, *start = doc_table(page, "The agent's report", &end);

        (void)state;
        assert_non_null(table = strndup(start, (size_t)(end - start)));
        for (size_t i = 0; i < ARRAY_SIZE(worlds); i++) {
                json_t *report;

                worlds[i](w);
                report = json_of(&w->report);
                expect_rows(table, "", report);
                json_decref(report);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_metrics_page_is_up_to_date),
                cmocka_unit_test(test_pages_list_the_enumerations),
                cmocka_unit_test(test_json_page_lists_the_report),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
