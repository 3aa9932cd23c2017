/* The names of masters in `cluster readdress --lost`. */
#include "agent/cli/operate/lost_names.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* `applied` is the text of a mapping, or NULL. `want` is NULL for a refusal. */
static void expect(const char *lost, const char *applied, const char *want) {
        struct vrrp_list masters = { .n = 2, .v = { { .name = "cp2" }, { .name = "cp3" } } };
        CLEANUP(mapping_done) struct mapping m = { 0 };
        CLEANUP(freep) char *found = NULL;
        struct error e;

        assert_int_equal(vrrp_ip_parse("10.0.0.2", &masters.v[0].address), 0);
        assert_int_equal(vrrp_ip_parse("fd00::3", &masters.v[1].address), 0);
        if (applied)
                assert_int_equal(mapping_parse(applied, strlen(applied), "mapping", &m, &e), 0);
        assert_int_equal(lost_names_resolve(lost, &masters, applied ? &m : NULL, &found, &e) == 0,
                         want != NULL);
        if (want)
                assert_string_equal(found, want);
}

static void test_before_the_files_change(void **state) {
        (void)state;
        expect("cp2, CP3", NULL, "10.0.0.2,fd00::3");
        expect("10.0.0.7,cp2", NULL, "10.0.0.7,10.0.0.2");
        expect("cp", NULL, "cp");
}

static void test_while_the_files_change(void **state) {
        static const char swap[] = "10.0.0.1 10.0.0.2\n10.0.0.2 10.0.0.1\n";

        (void)state;
        expect("cp2", "10.0.0.2 10.1.0.2\n", "10.0.0.2");
        expect("cp2", "10.9.0.2 10.0.0.2\n", "10.9.0.2");
        expect("cp2", "10.0.0.2 10.0.0.2\n10.0.0.1 10.0.0.5\n", "10.0.0.2");
        expect("cp2", swap, NULL);
        expect("10.0.0.2", swap, "10.0.0.2");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_before_the_files_change),
                cmocka_unit_test(test_while_the_files_change),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
