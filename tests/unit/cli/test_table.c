/* The table printer aligns its columns, whatever the cells contain. */
#include "agent/cli/common/table.h"
#include <setjmp.h>
#include <stdint.h>

#include <cmocka.h>

static void expect_table(struct table *t, const char *expected) {
        CLEANUP(freep) char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        table_flush(t, f);
        fclose(f);
        assert_string_equal(text, expected);
}

static void test_long_name_widens_its_column(void **state) {
        struct table t = { .columns = 2 };
        char expected[1024];

        (void)state;
        TABLE_CELLS(&t, "NAME", "ROLE");
        table_cell(&t, "%0253d", 1);
        TABLE_CELLS(&t, "master");
        snprintf(expected, sizeof expected, "%-253s  ROLE\n%0253d  master\n", "NAME", 1);
        expect_table(&t, expected);
}

static void test_width_is_that_on_a_terminal(void **state) {
        struct table t = { .columns = 2 };

        (void)state;
        TABLE_CELLS(&t, "主节点", "wide", "caf\u00e9", "composed", "cafe\u0301", "combining");
        expect_table(&t, "主节点  wide\ncaf\u00e9    composed\ncafe\u0301    combining\n");
}

static void test_untrusted_text_is_escaped_and_aligned(void **state) {
        struct table t = { .columns = 2 };

        (void)state;
        TABLE_CELLS(&t, "\n\xff", "%s", "a", "\t");
        expect_table(&t, "\\x0a\\xff  %s\na         \\x09\n");
}

static void test_empty_cells(void **state) {
        struct table t = { .columns = 3, .indent = 2 };

        (void)state;
        TABLE_CELLS(&t, "a", "bbb", "c", "d", "", "");
        expect_table(&t, "  a  bbb  c\n  d  -\n");
        expect_table(&t, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_long_name_widens_its_column),
                cmocka_unit_test(test_width_is_that_on_a_terminal),
                cmocka_unit_test(test_untrusted_text_is_escaped_and_aligned),
                cmocka_unit_test(test_empty_cells),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
