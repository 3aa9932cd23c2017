/* The reading, packing and comparing of the operator's manifests. tests/lab/test_bundle.sh and
 * test_content.sh apply them. */
#include "agent/base/config/automation.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/features/content/preview.h"
#include "agent/state/manifests/namespace.h"
#include "agent/state/manifests/object.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>

#define SET           CLEANUP(manifest_set_done) struct manifest_set
#define MAP(name)     "{apiVersion: v1, kind: ConfigMap, metadata: {name: " name "}}\n"
#define HEAD          "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n"
#define SECRET(value) "{apiVersion: v1, kind: Secret, metadata: {name: s}, stringData: {pin: " value "}}\n"

static void parse(struct manifest_set *s, const char *text) {
        struct error e;

        if (manifest_set_parse(s, text, strlen(text), "f", &e) < 0)
                fail_msg("%u: %s", e.line, e.message);
}

static void test_values_as_kubectl_reads_them(void **state) {
        CLEANUP(jread_decref)
        json_t *expected =
                json_loads("{\"true\": true, \"mode\": 420, \"cpu\": 0.5, \"text\": \"007\", \"tagged\": "
                           "\"1\", \"8080\": null,"
                           "\"base\": {\"a\": 1, \"b\": 2}, \"merged\": {\"a\": 1, \"b\": 3}, \"twice\": 2}",
                           0, NULL);
        SET s = { 0 };

        (void)state;
        parse(&s, "\xef\xbb\xbf# a comment\r\n---\r\n---\r\n" HEAD
                  "x:\r\n  on: yes\r\n  mode: 0644\n  cpu: .5\n  text: '007'\n  tagged: !!str 1\n"
                  "  8080:\n  base: &b {a: 1, b: 2}\n  merged: {<<: *b, b: 3}\n  twice: 1\n  twice: 2\n");
        assert_int_equal(s.n, 1);
        assert_int_equal(s.v[0].line, 4);
        assert_true(json_equal(json_object_get(s.v[0].object, "x"), expected));
}

static void test_lists_hooks_and_exports(void **state) {
        SET s = { 0 };

        (void)state;
        parse(&s, "{\"kind\": \"List\", \"items\": [{\"apiVersion\": \"v1\", \"kind\": \"Service\", "
                  "\"metadata\": {\"name\": \"x\", \"uid\": \"u\"}}]}\n"
                  "---\n" MAP("wipe, annotations: {helm.sh/hook: pre-delete}") "---\n" MAP(
                          "setup, "
                          "annotations: "
                          "{helm.sh/hook: "
                          "'pre-install,"
                          "pre-upgrade'}") "---\n" MAP("same") "---\n" MAP("same"));
        assert_int_equal(s.n, 3);
        assert_null(json_at(s.v[0].object, "metadata", "uid"));
        assert_string_equal(s.v[1].ref.name, "setup");
}

static void test_errors_have_a_line(void **state) {
        static const struct {
                const char *text;
                unsigned line;
                const char *says;
        } cases[] = {
                { HEAD "data:\n\ta: b\n", 5, "invalid YAML" },
                { HEAD "---\nkind: Pod\n", 5, "lacks apiVersion" },
                { "just text\n", 1, "lacks apiVersion" },
                { HEAD "---\n" MAP("a, namespace: default, labels: {}"), 5, "also defined in f:1" },
                { HEAD "data: {{ .Values.x }}\n", 4, "helm template" },
                { HEAD "data: *x\n", 4, "no anchor" },
                { HEAD "data: !!binary eA==\n", 4, "tags" },
                { HEAD "data: {<<: 1}\n", 4, "merge key" },
                { "{apiVersion: kustomize.config.k8s.io/v1beta1, kind: Kustomization}", 1,
                  "kubectl kustomize" },
                { "\n{\"a\": 1,\n\"b\": 2\n\"c\": 3}", 4, "invalid JSON" },
                { "{\"a\": \"\\ud83d\"}", 1, "invalid Unicode" },
                { "{\"kind\": \"List\"}\n\n{\"a\": 1}", 3, "lacks apiVersion" },
                { HEAD "data: {\"a\\0b\": c}\n", 4, "NUL" },
                { MAP("a, namespace: 12"), 1, "must be a string" },
                { "kind: List\nitems: {a: b}\n", 1, "must be a list" },
                { "a: \xff\n", 0, "UTF-8" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                struct error e = { 0 };
                SET s = { 0 };

                if (manifest_set_parse(&s, cases[i].text, strlen(cases[i].text), "f", &e) != -EINVAL ||
                    e.line != cases[i].line || !strstr(e.message, cases[i].says))
                        fail_msg("case %zu: line %u: %s", i, e.line, e.message);
        }
}

static void test_limits(void **state) {
        char text[8192];
        struct error e;
        SET s = { 0 };
        int n = snprintf(text, sizeof text, "a0: &a0 %04000d-\n", 0);

        (void)state;
        for (int i = 1; i < 40; i++)
                n += snprintf(text + n, sizeof text - (size_t)n, "a%d: &a%d [*a%d, *a%d]\n", i, i, i - 1,
                              i - 1);
        assert_int_equal(manifest_set_parse(&s, text, (size_t)n, "f", &e), -EINVAL);
        assert_non_null(strstr(e.message, "this alias expands to too much"));
        /* The limit is for all files together. */
        assert_int_equal(manifest_set_parse(&s, HEAD, strlen(HEAD), "g", &e), -EINVAL);
        manifest_set_done(&s);
        memset(text, '[', sizeof text);
        assert_int_equal(manifest_set_parse(&s, text, sizeof text, "f", &e), -EINVAL);
        assert_non_null(strstr(e.message, "too deeply"));
        for (n = 0; n <= MANIFESTS_OBJECTS; n++) {
                snprintf(text, sizeof text, MAP("m%d"), n);
                assert_int_equal(manifest_set_parse(&s, text, strlen(text), "f", &e),
                                 n < MANIFESTS_OBJECTS ? 0 : -EINVAL);
        }
}

static void put(void *state, const char *name, const char *text) {
        char path[PATH_MAX];

        assert_int_equal(file_write_text(tmp_path(state, name, path), 0600, text), 0);
}

static void test_import_and_pack(void **state) {
        static const char stored[] = CONFIG_MANIFESTS_STORED "0123456789abcdef0123456789abcdef";
        struct config c = { 0 };
        SET s = { 0 }, again = { 0 }, none = { 0 };
        char path[PATH_MAX];
        struct error e;

        assert_int_equal(mkdir(tmp_path(*state, "sub", path), 0700), 0);
        assert_int_equal(str_list_add(&c.manifests, *state), 0);
        assert_int_equal(str_list_add(&c.manifests, stored), 0);
        put(*state, "README.md", "not a manifest");
        put(*state, ".hidden.yaml", "not a manifest");
        assert_int_equal(manifest_set_import(&c, &none, &e), -EINVAL);
        assert_non_null(strstr(e.message, "found no manifests"));
        manifest_set_done(&none);

        put(*state, "b.YML", MAP("b"));
        put(*state, "a.yaml", "\n" MAP("a"));
        put(*state, "sub/c.json", MAP("c"));
        assert_int_equal(manifest_set_import(&c, &s, &e), 0);
        assert_int_equal(c.manifests.n, 2);
        assert_string_equal(c.manifests.items[0], stored);
        assert_string_equal(c.manifests.items[1], s.ref);
        assert_int_equal(strlen(s.ref), strlen(stored));

        assert_int_equal(manifest_set_unpack(s.packed, s.packed_size, "x", &again, &e), 0);
        assert_string_equal(again.ref, s.ref);
        assert_int_equal(again.n, 3);
        assert_string_equal(again.v[0].file, tmp_path(*state, "a.yaml", path));
        assert_int_equal(again.v[0].line, 2);
        assert_int_equal(manifest_set_unpack(s.packed, s.packed_size - 1, "x", &none, &e), -EBADMSG);
        str_list_done(&c.manifests);
}

static void test_a_missing_subdirectory_gets_a_warning(void **state) {
        CLEANUP(str_list_done) struct str_list paths = { 0 };
        char path[PATH_MAX];
        SET s = { 0 };
        struct error e;

        put(*state, "a.yaml", MAP("a"));
        assert_int_equal(mkdir(tmp_path(*state, "empty", path), 0700), 0);
        assert_int_equal(symlink("unmounted", tmp_path(*state, "link", path)), 0);
        assert_int_equal(str_list_add(&paths, *state), 0);
        assert_int_equal(manifest_set_read(&paths, NULL, &s, &e), 0);
        assert_int_equal(s.input.warnings.n, 2);
        assert_non_null(strstr(s.input.warnings.items[0], "/empty: the directory is empty"));
        assert_non_null(strstr(s.input.warnings.items[1], "/link: failed to read"));
}

static struct config *config_of(const char *fields) {
        const struct config_flags flags = { .node_name = "a", .cluster = true, .any_address = true };
        struct config *c = NULL;
        char text[1024];
        struct error e;

        snprintf(text, sizeof text, "{apiVersion: triarch.dev/v1alpha1, kind: AgentConfiguration, %s}",
                 fields);
        if (config_parse(text, strlen(text), "f", &flags, &c, &e) < 0)
                fail_msg("%s", e.message);
        return c;
}

#define HEX32 "0123456789abcdef0123456789abcdef"

static void test_omitted_fields_prune_nothing(void **state) {
        CLEANUP(config_freep)
        struct config *now = config_of("manifests: ['stored:" HEX32 "'], bundle: {manifests: 'stored:" HEX32
                                       "', id: 'sha256:" HEX32 HEX32 "', previous: 'sha256:" HEX32 HEX32
                                       "'}"),
                      *silent = config_of(""),
                      *emptied = config_of("manifests: [], bundle: {manifests: none}");

        (void)state;
        assert_int_equal(config_inherit_content(silent, now), 0);
        assert_int_equal(silent->manifests.n, 1);
        assert_string_equal(silent->bundle.manifests, now->bundle.manifests);
        assert_int_equal(config_inherit_content(emptied, now), 0);
        assert_int_equal(emptied->manifests.n, 0);
        assert_string_equal(emptied->bundle.manifests, "none");
        assert_string_equal(emptied->bundle.id, now->bundle.id);
        assert_string_equal(emptied->bundle.previous, now->bundle.previous);
        assert_int_equal(config_inherit_content(now, NULL), 0); /* a copy of another cluster's file */
        assert_null(now->bundle.id);
        assert_null(now->bundle.manifests);
}

static void test_blank_files_are_refused(void **state) {
        static const char *const texts[] = { "", "\n", "\xef\xbb\xbf \r\n", "\xff\xfe" };
        const struct str_list paths = { (char *[]){ *state, NULL }, 1 };

        put(*state, "a.yaml", MAP("a"));
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                struct error e;
                SET s = { 0 };

                put(*state, "b.yaml", texts[i]);
                assert_int_equal(manifest_set_read(&paths, NULL, &s, &e), -EINVAL);
                assert_string_equal(basename(e.file), "b.yaml");
        }
}

static void test_a_file_without_objects_prunes_nothing(void **state) {
        static const char *const texts[] = { "# generated\n", "---\n", "null\n", "{kind: List, items: []}" };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(texts); i++) {
                SET from = { 0 }, to = { 0 };

                parse(&to, texts[i]);
                assert_int_equal(to.input.warnings.n, 1);
                assert_int_equal(manifest_set_check_emptied(&to, &from, &to, NULL), 0);
                parse(&from, HEAD);
                assert_int_equal(manifest_set_check_emptied(&to, &from, &to, NULL), -EINVAL);
                assert_int_equal(manifest_set_parse(&to, HEAD, strlen(HEAD), "moved", NULL), 0);
                assert_int_equal(manifest_set_check_emptied(&to, &from, &to, NULL), 0);
        }
}

static void test_namespaces(void **state) {
        SET s = { 0 };

        (void)state;
        parse(&s, MAP("a, namespace: other"));
        parse(&s, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}");
        parse(&s, "{apiVersion: a.example/v1, kind: A, metadata: {name: a}}");
        parse(&s, "{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: "
                  "a}, spec: {group: a.example, scope: Cluster, names: {kind: A}}}");
        manifest_set_warn_default(&s);
        assert_int_equal(s.input.warnings.n, 0);
        parse(&s, MAP("a"));
        manifest_set_warn_default(&s);
        assert_int_equal(s.input.warnings.n, 1);
        assert_int_equal(manifest_set_fill_namespace(&s, "other", NULL), -EINVAL);
        assert_int_equal(manifest_set_fill_namespace(&s, "shop", NULL), 0);
        assert_string_equal(s.v[0].ref.namespace, "other");
        assert_null(s.v[2].ref.namespace);
        assert_string_equal(s.v[4].ref.namespace, "shop");
}

static void test_diff_hides_secrets(void **state) {
        SET from = { 0 }, to = { 0 };
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        (void)state;
        parse(&from, SECRET("old-pin") "---\n" MAP("same") "---\n" MAP("b, labels: {v: one}"));
        parse(&to,
              SECRET("new-pin") "---\n" MAP("same") "---\n" MAP("new") "---\n" MAP("b, labels: {v: two}"));
        content_print_changes(&from, &to, f);
        fclose(f);
        assert_non_null(strstr(text, "~ Secret s"));
        assert_null(strstr(text, "-pin"));
        assert_null(strstr(text, "same"));
        assert_non_null(strstr(text, "+ ConfigMap new\n"));
        assert_non_null(strstr(text, "\"v\": \"two\""));
}

static void test_order_and_protection(void **state) {
        static const struct kube_ref in_order[] = {
                { "v1", "Namespace", NULL, "a" },
                { "apiextensions.k8s.io/v1", "CustomResourceDefinition", NULL, "a" },
                { "v1", "PersistentVolume", NULL, "a" },
                { "v1", "PersistentVolumeClaim", NULL, "a" },
                { "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", NULL, "a" },
        };

        (void)state;
        for (unsigned i = 0; i < ARRAY_SIZE(in_order); i++) {
                assert_int_equal(manifest_rank(&in_order[i]), i);
                assert_int_equal(manifest_is_protected(&in_order[i], NULL), i < 4);
        }
        assert_false(
                manifest_is_protected(&(struct kube_ref){ "example.com/v1", "Namespace", NULL, "a" }, NULL));
        assert_true(manifest_ref_same(&(struct kube_ref){ "x/v1", "A", NULL, "a" },
                                      &(struct kube_ref){ "x/v2", "A", "default", "a" }));
        assert_false(manifest_ref_same(&(struct kube_ref){ "x/v1", "A", NULL, "a" },
                                       &(struct kube_ref){ "y/v1", "A", NULL, "a" }));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_values_as_kubectl_reads_them),
                cmocka_unit_test(test_lists_hooks_and_exports),
                cmocka_unit_test(test_errors_have_a_line),
                cmocka_unit_test(test_limits),
                tmp_test(test_import_and_pack),
                tmp_test(test_a_missing_subdirectory_gets_a_warning),
                cmocka_unit_test(test_omitted_fields_prune_nothing),
                tmp_test(test_blank_files_are_refused),
                cmocka_unit_test(test_a_file_without_objects_prunes_nothing),
                cmocka_unit_test(test_namespaces),
                cmocka_unit_test(test_diff_hides_secrets),
                cmocka_unit_test(test_order_and_protection),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
