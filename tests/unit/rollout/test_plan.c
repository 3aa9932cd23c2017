/* The plan's stored form. The samples were written by the code of release 7024430. */
#include "agent/lifecycle/rollout/core/plan.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SAMPLE(name) "tests/unit/rollout/plan-" name ".json"

static int parse_json(const json_t *o, struct plan **ret) {
        CLEANUP(freep) char *text = json_dumps(o, 0);

        return plan_parse(text, strlen(text), ret);
}

static struct plan *load(const char *path) {
        CLEANUP(jread_decref) json_t *o = json_load_file(path, 0, NULL);
        struct plan *plan = NULL;

        assert_non_null(o);
        assert_int_equal(parse_json(o, &plan), 0);
        return plan;
}

static void assert_stored_as(const struct plan *plan, const char *path) {
        CLEANUP(freep) char *text = plan_render(plan);
        CLEANUP(jread_decref) json_t *want = json_load_file(path, 0, NULL), *got = json_loads(text, 0, NULL);

        assert_true(json_equal(got, want));
}

static void test_upgrade_of_the_previous_release(void **state) {
        CLEANUP(plan_freep) struct plan *plan = load(SAMPLE("upgrade"));
        const struct plan_file *manifest = &plan->parts[PLAN_APISERVER].files[0];

        (void)state;
        assert_int_equal(plan->id, INT64_C(4611686018427387905));
        assert_string_equal(plan->kubelet[PLAN_OLD], "v1.33.4");
        assert_string_equal(plan->kubelet[PLAN_NEW], "v1.34.2");
        assert_true(plan->drains && plan->etcd_minor);
        assert_int_equal(plan->etcd_to, 6);
        assert_string_equal(plan->members.v[1], "https://192.0.2.13:2379");
        assert_string_equal(manifest->path, "/etc/kubernetes/manifests/kube-apiserver.yaml");
        assert_int_equal(manifest->mode, 0600);
        assert_non_null(strstr(manifest->text[PLAN_OLD], "kube-apiserver:v1.33.4"));
        assert_non_null(strstr(manifest->text[PLAN_NEW], "kube-apiserver:v1.34.2"));
        assert_null(plan_part(plan, PLAN_CREDENTIALS));
        assert_stored_as(plan, SAMPLE("upgrade"));
}

static void test_half_applied_change_of_the_previous_release(void **state) {
        CLEANUP(plan_freep) struct plan *plan = load(SAMPLE("config"));

        (void)state;
        assert_int_equal(plan->round, 1);
        assert_true(plan->parts[PLAN_HOST].time && plan_is_at(plan, PLAN_HOST, PLAN_NEW));
        assert_false(plan_is_at(plan, PLAN_CREDENTIALS, PLAN_OLD) ||
                     plan_is_at(plan, PLAN_CREDENTIALS, PLAN_NEW));
        assert_true(plan_names_have(&plan->parts[PLAN_CREDENTIALS].certificates, "apiserver"));
        assert_true(plan->parts[PLAN_AGENT].restarts && plan_is_at(plan, PLAN_AGENT, PLAN_OLD));
        assert_int_equal(json_array_size(plan->patches[PLAN_NEW]), 1);
        assert_null(plan->kubelet[PLAN_NEW]);
        assert_stored_as(plan, SAMPLE("config"));
}

static int parse_with(const char *key, const char *value) {
        CLEANUP(jread_decref) json_t *o = json_load_file(SAMPLE("upgrade"), 0, NULL);
        CLEANUP(plan_freep) struct plan *plan = NULL;

        assert_int_equal(json_object_set_new(o, key, json_loads(value, JSON_DECODE_ANY, NULL)), 0);
        return parse_json(o, &plan);
}

static void test_newer_and_damaged_plans(void **state) {
        (void)state;
        assert_int_equal(parse_with("added", "[1]"), 0);
        assert_int_equal(parse_with("format", "2"), -EPROTO);
        assert_int_equal(parse_with("old", "null"), -EBADMSG);
        assert_int_equal(parse_with("kubelet", "{\"old\": \"v1.33.4\"}"), -EBADMSG);
        assert_int_equal(parse_with("members", "[1]"), -EBADMSG);
        assert_int_equal(parse_with("parts", "{\"etcd\": {}}"), -EBADMSG);
        assert_int_equal(parse_with("parts", "{\"agent\": {\"files\": [{}]}}"), -EBADMSG);
}

static void test_a_new_plan_keeps_the_parts_that_were_begun(void **state) {
        CLEANUP(plan_freep) struct plan *plan = load(SAMPLE("upgrade"));
        struct plan *before = load(SAMPLE("config"));

        (void)state;
        assert_int_equal(plan_keep_begun(plan, NULL), 0);
        assert_stored_as(plan, SAMPLE("upgrade"));
        assert_int_equal(plan_keep_begun(plan, before), 0);
        plan_free(before);
        assert_int_equal(plan_part(plan, PLAN_HOST)->at, PLAN_AT_NEW);
        assert_int_equal(plan_part(plan, PLAN_CREDENTIALS)->at, PLAN_AT_BETWEEN);
        assert_string_equal(plan_part(plan, PLAN_CREDENTIALS)->certificates.v[0], "apiserver");
        assert_false(plan_part(plan, PLAN_AGENT)->restarts);
        assert_non_null(strstr(plan_part(plan, PLAN_SCHEDULER)->files[0].text[PLAN_NEW], ":v1.34.2"));
        assert_non_null(plan_part(plan, PLAN_ETCD));
}

static void test_only_a_field_counts_as_set(void **state) {
        struct plan plan = { 0 };

        (void)state;
        assert_false(plan_may_set(&plan, "bundle.id"));
        plan.config[PLAN_NEW] = "kind: A\n---\nkind: B\nbundle:\n  id: abc\n";
        assert_true(plan_may_set(&plan, "bundle.id"));
        assert_false(plan_may_set(&plan, "keys"));
        plan.config[PLAN_NEW] = "image: registry.example/bundle:1\nextra:\n  bundle:\n    id: abc\n";
        assert_false(plan_may_set(&plan, "bundle.id"));
        plan.config[PLAN_NEW] = "keys: [";
        assert_true(plan_may_set(&plan, "keys"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_field_counts_as_set),
                cmocka_unit_test(test_upgrade_of_the_previous_release),
                cmocka_unit_test(test_half_applied_change_of_the_previous_release),
                cmocka_unit_test(test_newer_and_damaged_plans),
                cmocka_unit_test(test_a_new_plan_keeps_the_parts_that_were_begun),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
