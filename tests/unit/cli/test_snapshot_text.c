/* Sizes and ages for people, and what status says of the last snapshot. */
#include "agent/cli/common/snapshot_text.h"
#include "agent/cli/status/text.h"
#include "tests/unit/tmpdir.h"
#include <time.h>

enum { HOUR = 3600, DAY = 24 * HOUR };

static void test_sizes_and_ages(void **state) {
        static const struct {
                uint64_t bytes;
                const char *text;
        } sizes[] = { { 0, "0.0 KiB" },
                      { 1536, "1.5 KiB" },
                      { 300 << 20, "300.0 MiB" },
                      { UINT64_C(5) << 40, "5.0 TiB" } };
        static const struct {
                int age;
                const char *text;
        } ages[] = { { 90 * 60 + 5, "90 minutes" },
                     { 3 * HOUR + 5, "3 hours" },
                     { 47 * HOUR + 5, "47 hours" },
                     { 9 * DAY + 5, "9 days" },
                     { -3 * HOUR - 5, "-3 hours" } };
        char text[SNAPSHOT_TEXT];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(sizes); i++)
                assert_string_equal(snapshot_size_text(sizes[i].bytes, text), sizes[i].text);
        for (size_t i = 0; i < ARRAY_SIZE(ages); i++)
                assert_string_equal(snapshot_age_text(time(NULL) - ages[i].age, text), ages[i].text);
}

static void expect_status(struct status_snapshot snapshot, const char *want) {
        char *text = NULL;
        size_t size;
        FILE *f = open_memstream(&text, &size);

        assert_non_null(f);
        status_snapshot_text(f, &snapshot);
        fclose(f);
        if (*want ? !strstr(text, want) : *text != '\0')
                fail_msg("no \"%s\" in \"%s\"", want, text);
        free(text);
}

static void test_status(void **state) {
        (void)state;
        expect_status((struct status_snapshot){ 0 }, "");
        expect_status((struct status_snapshot){ .expected = true }, "none yet");
        expect_status((struct status_snapshot){ true, true, "x", 5LL * HOUR }, "snapshot 5 hours old\n");
        expect_status((struct status_snapshot){ true, true, "x", 5LL * DAY },
                      "5 days old; the daily snapshot is overdue");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_sizes_and_ages),
                cmocka_unit_test(test_status),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
