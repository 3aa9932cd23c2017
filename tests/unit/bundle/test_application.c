/* The images that manifests name, and the warnings about them. */
#include "agent/machine/bundle/application.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define APPLICATION CLEANUP(application_done) struct application
#define DIGEST      "@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define POD         "v1, kind: Pod"
#define CUSTOM      "a.example/v1, kind: A"

static int add(struct application *a, const char *type, const char *spec) {
        CLEANUP(manifest_set_done) struct manifest_set set = { 0 };
        char text[1024];
        struct error e;

        snprintf(text, sizeof text, "{apiVersion: %s, metadata: {name: a}, spec: {%s}}", type, spec);
        assert_int_equal(manifest_set_parse(&set, text, strlen(text), "f", &e), 0);
        return application_add_manifests(a, &set, &e);
}

static void test_containers_and_volumes(void **state) {
        APPLICATION a = { 0 };

        (void)state;
        assert_int_equal(
                add(&a, "batch/v1, kind: Job",
                    "template: {spec: {initContainers: [{image: busybox}], containers: [{image: "
                    "'r.example:5000/a:1" DIGEST
                    "'}, {image: 'busybox:latest'}], volumes: [{image: {reference: 'r.example/data:1'}}]}}"),
                0);
        assert_int_equal(a.images.n, 3);
        assert_string_equal(a.images.items[0], "docker.io/library/busybox:latest");
        assert_string_equal(a.images.items[1], "r.example:5000/a" DIGEST);
        assert_string_equal(a.images.items[2], "r.example/data:1");
        assert_int_equal(a.likely.n, 0);
}

static void test_likely_images(void **state) {
        static const struct {
                const char *spec, *image;
        } cases[] = {
                { "args: ['--reloader=r.example/a:v1']", "r.example/a:v1" },
                { "command: [run, --engine-image, 'shop/a:head', 'db:5432']", "docker.io/shop/a:head" },
                { "env: [{name: RELATED_IMAGE_DB, value: 'postgres:16'}]", "docker.io/library/postgres:16" },
                { "helper: 'shop/a:v1.2'", "docker.io/shop/a:v1.2" },
                { "imageName: 'r.example:5000/a:1" DIGEST "'", "r.example:5000/a" DIGEST },
                { "image: 'r.example/a:v1', version: 1.0.0", "r.example/a:v1" },
                { "image: {registry: r.example, repository: a, tag: v1}", "r.example/a:v1" },
                { "repository: r.example/b, image: a, version: v1", "r.example/b/a:v1" },
                { "images: {cache: 'redis:7'}", "docker.io/library/redis:7" },
                { "file: \"name: a\\nimage: busybox\\nb: c\"", "docker.io/library/busybox:latest" },
                { "file: '{\"image\": \"redis:7\", \"at\": \"db:80\"}'", "docker.io/library/redis:7" },
                { "a: ['https://r.example/a:1', 'r.example:443', a.example/v1, 'system:node', '/a/b:ro']",
                  NULL },
                { "a: ['user:secret@db.example/a:1', '10.0.0.0/8:80', 'shop/web:8080']", NULL },
                { "imagePullPolicy: Never, imagePullSecrets: [{name: login}], pullImage: 'true'", NULL },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                APPLICATION a = { 0 };

                assert_int_equal(add(&a, "v1, kind: Secret", cases[i].spec), 0);
                assert_int_equal(a.likely.n, 0);
                assert_int_equal(add(&a, CUSTOM, cases[i].spec), 0);
                assert_string_equal(a.likely.n ? a.likely.items[0] : "",
                                    cases[i].image ? cases[i].image : "");
                assert_true(a.likely.n <= 1 && a.images.n == 0);
        }
}

static void test_pull_policy(void **state) {
        static const struct {
                const char *spec;
                size_t warnings;
        } cases[] = {
                { "containers: [{image: 'a:1', imagePullPolicy: Always}]", 1 },
                { "containers: [{image: 'r.example:5000/a'}]", 1 },
                { "initContainers: [{image: 'a:latest" DIGEST "'}]", 1 },
                { "image: 'a:1', imagePullPolicy: Always", 1 },
                { "containers: [{image: a, imagePullPolicy: IfNotPresent}]", 0 },
                { "containers: [{image: 'a:latest-1'}, {image: 'a" DIGEST "'}]", 0 },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                APPLICATION a = { 0 };

                assert_int_equal(add(&a, CUSTOM, cases[i].spec), 0);
                assert_int_equal(a.warnings.n, cases[i].warnings);
        }
}

static void test_invalid_and_skipped_names(void **state) {
        APPLICATION a = { 0 };

        (void)state;
        assert_int_equal(add(&a, CUSTOM, "containers: [{image: 'r.example/*'}]"), 0);
        assert_int_equal(add(&a, POD, "containers: [{image: '${A}'}]"), -EINVAL);
        assert_int_equal(str_list_add(&a.skipped, "${A}"), 0);
        assert_int_equal(str_list_add(&a.skipped, "docker.io/shop/*"), 0);
        assert_int_equal(add(&a, POD, "containers: [{image: '${A}'}, {image: shop/a}], image: shop/b"), 0);
        assert_int_equal(a.images.n + a.likely.n, 0);
        assert_int_equal(a.matched.n, 2);
}

static void test_own_tag_of_a_cluster_image(void **state) {
        CLEANUP(bundle_done)
        struct bundle b = { .images = json_pack("[s, s]", "r.example/etcd:1", "r.example/etcd:2") };
        CLEANUP(str_list_done) struct str_list cluster = { 0 };
        APPLICATION a = { 0 };

        (void)state;
        assert_int_equal(str_list_add(&cluster, "r.example/etcd:3"), 0);
        assert_int_equal(application_add_image(&a, "r.example/etcd:1", NULL), 0);
        assert_int_equal(application_mark(&a, &b, NULL), 0);
        assert_true(application_has_image(&b, &cluster, "r.example/etcd:1"));
        assert_false(application_has_image(&b, &cluster, "r.example/etcd:2"));
        assert_true(application_has_image(&b, &cluster, "r.example/etcd-backup:2"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_containers_and_volumes),
                cmocka_unit_test(test_likely_images),
                cmocka_unit_test(test_pull_policy),
                cmocka_unit_test(test_invalid_and_skipped_names),
                cmocka_unit_test(test_own_tag_of_a_cluster_image),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
