/* Text from elsewhere, as terminals and journals get it. */
#include "agent/base/common/clean.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static const struct {
        const char *text, *line, *lines, *blank;
} cases[] = {
        { "plain, \xc3\xa9\xe6\x97\xa5", "plain, \xc3\xa9\xe6\x97\xa5", "plain, \xc3\xa9\xe6\x97\xa5",
          "plain, \xc3\xa9\xe6\x97\xa5" },
        { "a\033[2Jb", "a\\x1b[2Jb", "a\\x1b[2Jb", "a [2Jb" },
        { "a\nb\tc\rd", "a\\x0ab\\x09c\\x0dd", "a\nb\tc\\x0dd", "a b c d" },
        { "a\x7f\xc2\x9b"
          "b",
          "a\\x7f\\xc2\\x9bb", "a\\x7f\\xc2\\x9bb", "a   b" }, /* CSI in one character */
        { "a\xc2", "a\\xc2", "a\\xc2", "a " },
        { "\x9b\xff\xc0\x80\xed\xa0\x80\xf4\x90\x80\x80",
          "\\x9b\\xff\\xc0\\x80\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80",
          "\\x9b\\xff\\xc0\\x80\\xed\\xa0\\x80\\xf4\\x90\\x80\\x80", "           " }, /* no UTF-8 */
        { "\u202eolleh\u2069\u200f\ufeff",
          "\\xe2\\x80\\xaeolleh\\xe2\\x81\\xa9\\xe2\\x80\\x8f\\xef\\xbb\\xbf",
          "\\xe2\\x80\\xaeolleh\\xe2\\x81\\xa9\\xe2\\x80\\x8f\\xef\\xbb\\xbf", "   olleh         " },
        { "\u2028|\u2029", "\\xe2\\x80\\xa8|\\xe2\\x80\\xa9", "\\xe2\\x80\\xa8|\\xe2\\x80\\xa9", "   |   " },
        { "\u05d0\u0645\u200d\U0001f600\u2027\u202f", "\u05d0\u0645\u200d\U0001f600\u2027\u202f",
          "\u05d0\u0645\u200d\U0001f600\u2027\u202f", "\u05d0\u0645\u200d\U0001f600\u2027\u202f" },
};

static void expect_printed(const char *text, bool lines, const char *wanted) {
        char *got = NULL;
        size_t size;
        FILE *f = open_memstream(&got, &size);

        clean_print(f, text, lines);
        fclose(f);
        assert_string_equal(got, wanted);
        free(got);
}

static void test_cases(void **state) {
        char text[64];

        (void)state;
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
                expect_printed(cases[i].text, false, cases[i].line);
                expect_printed(cases[i].text, true, cases[i].lines);
                snprintf(text, sizeof text, "%s", cases[i].text);
                clean_blank(text);
                assert_string_equal(text, cases[i].blank);
        }
}

static void test_one_line_whatever_the_arguments_hold(void **state) {
        char *got = NULL;
        size_t size;
        FILE *f = open_memstream(&got, &size);

        (void)state;
        clean_line(f, "%s of %d", "a\nb\033", 2);
        fclose(f);
        assert_string_equal(got, "a\\x0ab\\x1b of 2\n");
        free(got);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_cases),
                                            cmocka_unit_test(test_one_line_whatever_the_arguments_hold) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
