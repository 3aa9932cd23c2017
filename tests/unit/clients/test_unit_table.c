/* The table of systemd units agrees with the files in packaging/systemd. */
#include "tests/unit/tree_file.h"

#include "agent/base/clients/unit_table.h"
#include "agent/base/util/text.h"
#include "agent/diagnostics/logs/components.h"
#include <glob.h>

static char *unit_file(const char *unit) {
        char dir[] = "packaging/systemd", name[64];

        snprintf(name, sizeof name, "%s%s", unit, text_has_suffix(unit, ".service") ? ".in" : "");
        return tree_get(dir, name);
}

static void test_each_file_has_one_row(void **state) {
        CLEANUP(globfree) glob_t files = { 0 };
        size_t n = 0;

        (void)state;
        for (; unit_table[n].name; n++) {
                free(unit_file(unit_table[n].name));
                for (size_t i = 0; i < n; i++)
                        assert_string_not_equal(unit_table[i].name, unit_table[n].name);
        }
        assert_int_equal(glob("packaging/systemd/*", 0, NULL, &files), 0);
        assert_int_equal(n, files.gl_pathc);
}

/* A gap or a repeated position would silently drop units from a sequence. */
static void test_positions_are_consecutive(void **state) {
        (void)state;
        for (enum unit_sequence s = 0; s < UNIT_SEQUENCES; s++) {
                size_t n = 0;

                for (const struct unit_row *u = unit_table; u->name; u++)
                        if (u->position[s])
                                assert_non_null(unit_in_sequence(s, n++));
                assert_true(n > 0);
                assert_null(unit_in_sequence(s, n));
        }
}

/* Otherwise a timer or a reboot would start them in the middle of the move. */
static void test_units_that_a_move_stops_obey_its_hold(void **state) {
        const char *unit;

        (void)state;
        for (size_t i = 0; (unit = unit_in_sequence(UNITS_READDRESS_STOP, i)); i++) {
                CLEANUP(freep) char *text = unit_file(unit);

                assert_contains(text, "!/var/lib/triarch/readdress/hold\n");
        }
}

static void test_started_units_can_be_enabled(void **state) {
        (void)state;
        for (const struct unit_row *u = unit_table; u->name; u++) {
                CLEANUP(freep) char *text = unit_file(u->name);

                if (u->position[UNITS_RECOVER_START] || u->position[UNITS_READDRESS_START])
                        assert_contains(text, "\nWantedBy=");
        }
}

static void test_logs_knows_each_service(void **state) {
        uint64_t set = 0;

        (void)state;
        for (const struct unit_row *u = unit_table; u->name; u++)
                if (text_has_suffix(u->name, ".service") && log_components_parse(u->name, &set, NULL) < 0)
                        fail_msg("%s is missing from log_components", u->name);
}

/* Pods have -997 or more. With -1000, a service would hang at its own MemoryMax instead of being killed. */
static void test_kernel_kills_pods_before_services(void **state) {
        (void)state;
        for (const struct unit_row *u = unit_table; u->name; u++) {
                CLEANUP(freep) char *text = unit_file(u->name);

                if (text_has_suffix(u->name, ".service"))
                        assert_contains(text, "\nOOMScoreAdjust=-999\n");
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_each_file_has_one_row),
                cmocka_unit_test(test_positions_are_consecutive),
                cmocka_unit_test(test_units_that_a_move_stops_obey_its_hold),
                cmocka_unit_test(test_started_units_can_be_enabled),
                cmocka_unit_test(test_kernel_kills_pods_before_services),
                cmocka_unit_test(test_logs_knows_each_service),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
