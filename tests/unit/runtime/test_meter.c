#include "agent/machine/runtime/meter.h"
#include "tests/unit/program.h"

/* Returns the output for 8 MiB that arrive after `seconds`. */
static const char *output_of(struct meter m, int64_t seconds) {
        static char text[256];
        CLEANUP(fclosep) FILE *f = tmpfile();
        CLEANUP(closep) int saved = dup(STDOUT_FILENO);

        if (!f || saved < 0 || fflush(stdout) != 0 || dup2(fileno(f), STDOUT_FILENO) < 0)
                abort();
        m.since.begun_us -= seconds * 1000000;
        meter_add(&m, 8 << 20);
        meter_end(&m);
        assert_true(dup2(saved, STDOUT_FILENO) >= 0);
        memset(text, 0, sizeof text);
        assert_true(pread(fileno(f), text, sizeof text - 1, 0) >= 0);
        return text;
}

static void test_slow_pass_shows_its_bytes(void **state) {
        (void)state;
        assert_non_null(strstr(output_of(meter_begin("bundle", "for the verification", 32 << 20), 5),
                               "[bundle] waiting for the verification, 8.0 MiB of 32.0 MiB ("));
        assert_non_null(
                strstr(output_of(meter_begin("images", "for the import", 0), 5), "import, 8.0 MiB ("));
        assert_string_equal(output_of((struct meter){ 0 }, 5), "");
}

static void test_figures_come_before_the_name(void **state) {
        const struct meter_item item = { "image", 3, 9, 12 << 20, 161 << 19 };
        char text[METER_TEXT];

        (void)state;
        assert_string_equal(meter_describe(&item, "registry.k8s.io/etcd:3.6", text),
                            "for image 3/9, 12.0 of 80.5 MiB: etcd:3.6");
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_slow_pass_shows_its_bytes),
                                            cmocka_unit_test(test_figures_come_before_the_name) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
