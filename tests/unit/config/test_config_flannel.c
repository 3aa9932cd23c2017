/* The repository of flannel's images, as the operator gives it and after triarch has stored it. */
#include "agent/base/config/flannel.h"
#include "tests/unit/tmpdir.h"

#define AGENT    "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define UPSTREAM "ghcr.io/flannel-io"

static void expect(const char *text, const char *image_repository, const char *expected) {
        const struct config_flags flags = { .cluster = true,
                                            .node_name = "host1",
                                            .vip = "192.0.2.100/24",
                                            .image_repository = image_repository };
        CLEANUP(config_freep) struct config *c = NULL;
        struct error e;

        assert_int_equal(config_parse(text, strlen(text), "given", &flags, &c, &e), 0);
        assert_string_equal(config_flannel_repository(c), expected);
        for (int shared = 0; shared < 2; shared++) {
                CLEANUP(config_freep) struct config *again = NULL;
                CLEANUP(freep) char *stored = NULL;
                size_t size;

                assert_int_equal(config_render(c, shared, &stored, &size), 0);
                assert_int_equal(config_parse(stored, size, "stored", &flags, &again, &e), 0);
                assert_string_equal(config_flannel_repository(again), expected);
        }
}

static void test_default(void **state) {
        (void)state;
        expect(AGENT, NULL, UPSTREAM);
        expect(AGENT, "r.example/google_containers", "r.example/google_containers");
        expect(AGENT, "registry.aliyuncs.com/google_containers", UPSTREAM);
        expect(AGENT, "registry.cn-hangzhou.aliyuncs.com/google_containers", UPSTREAM);
}

static void test_choice(void **state) {
        (void)state;
        expect(AGENT "flannel: {backend: host-gw, imageRepository: " UPSTREAM "}\n", "r.example", UPSTREAM);
        expect(AGENT "flannel: {imageRepository: f.example}\n", "r.example", "f.example");
        expect(AGENT "flannel: {imageRepository: f.example}\n", NULL, "f.example");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_default), cmocka_unit_test(test_choice) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
