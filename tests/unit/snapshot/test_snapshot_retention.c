/* Which snapshots stay in a directory, over weeks of daily runs. */
#include "agent/base/util/text.h"
#include "agent/lifecycle/snapshot/retention.h"
#include "tests/unit/tmpdir.h"

enum { HOUR = 3600, DAY = 24 * HOUR, DAY_ZERO = 20000, SIZE = 10 };
enum { ROOMY = 0, CROWDED = 1000 }; /* the bytes that the disk lacks */

static int64_t at(int64_t day, int64_t hour) {
        return (DAY_ZERO + day) * DAY + hour * HOUR;
}

static struct snapshot_store add(const char *dir, enum snapshot_series series, const char *version,
                                 int64_t time_s) {
        const struct snapshot_store s = {
                .dir = dir, .prefix = "host1", .series = series, .version = version
        };
        char path[PATH_MAX];
        FILE *f;

        assert_int_equal(snapshot_store_name(&s, time_s, path), 0);
        assert_non_null(f = fopen(path, "w"));
        fprintf(f, "%*s", SIZE, "");
        assert_int_equal(fclose(f), 0);
        return s;
}

static void run(const char *dir, enum snapshot_series series, int64_t time_s, int64_t excess) {
        const struct snapshot_store s = add(dir, series, NULL, time_s);
        struct error e;

        assert_int_equal(snapshot_store_prune(&s, time_s, excess, 0, &e), 0);
}

static void nights(const char *dir, int first, int last, int64_t excess) {
        for (int day = first; day <= last; day++)
                run(dir, SNAPSHOT_DAILY, at(day, 0), excess);
}

/* Lists the directory, oldest first, as the series' initial, the day, and ".HOUR" unless it is midnight. */
static const char *kept(const char *dir) {
        static const char *const initials[] = { [SNAPSHOT_DAILY] = "",
                                                [SNAPSHOT_SHUTDOWN] = "s",
                                                [SNAPSHOT_EXTRA] = "e",
                                                [SNAPSHOT_UPGRADE] = "u" };
        static char text[512];
        const struct snapshot_store s = { .dir = dir, .prefix = "host1" };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct error e;

        *text = '\0';
        assert_int_equal(snapshot_store_list(&s, &l, &e), 0);
        for (size_t i = l.n; i-- > 0;) {
                const int day = (int)(l.v[i].time_s / DAY) - DAY_ZERO,
                          hour = (int)(l.v[i].time_s % DAY) / HOUR;

                text_append(text, sizeof text, "%s%s%d", *text ? " " : "", initials[l.v[i].series], day);
                if (hour)
                        text_append(text, sizeof text, ".%d", hour);
        }
        return text;
}

static void failed_night(const char *dir, int day, int64_t excess) {
        struct snapshot_store s = add(dir, SNAPSHOT_DAILY, NULL, at(day, 0));
        char good[PATH_MAX], marked[PATH_MAX];
        struct error e;

        s.grade = day % 2 ? SNAPSHOT_DOUBTFUL : SNAPSHOT_UNUSABLE;
        assert_int_equal(snapshot_store_name(&s, at(day, 0), good), 0);
        snapshot_store_mark(memcpy(marked, good, sizeof marked), s.grade);
        assert_int_equal(rename(good, marked), 0);
        assert_int_equal(snapshot_store_prune(&s, at(day, 0), excess, 0, &e), 0);
}

static void test_failed_snapshots_displace_no_good_one(void **state) {
        nights(*state, 1, 7, ROOMY);
        for (int day = 8; day <= 20; day++)
                failed_night(*state, day, ROOMY);
        assert_string_equal(kept(*state), "1 2 3 4 5 6 7 18 19 20");
        failed_night(*state, 21, CROWDED);
        assert_string_equal(kept(*state), "1 2 3 4 5 6 7 21");
        nights(*state, 22, 23, ROOMY);
        assert_string_equal(kept(*state), "3 4 5 6 7 21 22 23");
        nights(*state, 24, 28, ROOMY);
        assert_string_equal(kept(*state), "22 23 24 25 26 27 28");
}

static void test_repeated_runs_keep_the_week(void **state) {
        nights(*state, 1, 9, ROOMY);
        assert_string_equal(kept(*state), "3 4 5 6 7 8 9");
        for (int hour = 1; hour <= 20; hour++)
                run(*state, SNAPSHOT_DAILY, at(9, hour), ROOMY);
        assert_string_equal(kept(*state), "3 4 5 6 7 8 9 9.20");
        nights(*state, 10, 15, ROOMY);
        assert_string_equal(kept(*state), "9 9.20 10 11 12 13 14 15");
        nights(*state, 16, 16, ROOMY);
        assert_string_equal(kept(*state), "10 11 12 13 14 15 16");
}

static void test_a_month_without_power(void **state) {
        nights(*state, 1, 7, ROOMY);
        nights(*state, 40, 40, ROOMY);
        assert_string_equal(kept(*state), "2 3 4 5 6 7 40");
}

static void test_the_clock_goes_back(void **state) {
        nights(*state, 91, 97, ROOMY);
        nights(*state, 1, 9, ROOMY);
        assert_string_equal(kept(*state), "3 4 5 6 7 8 9 91 92 93 94 95 96 97");
        nights(*state, 10, 10, CROWDED);
        assert_string_equal(kept(*state), "9 10");
        run(*state, SNAPSHOT_DAILY, at(10, 9), ROOMY);
        run(*state, SNAPSHOT_DAILY, at(10, 5), ROOMY);
        assert_string_equal(kept(*state), "9 10 10.5");
}

static void test_a_crowded_disk_keeps_two_days(void **state) {
        const struct snapshot_store s = { .dir = *state, .prefix = "host1" };
        struct error e;

        nights(*state, 1, 7, ROOMY);
        run(*state, SNAPSHOT_DAILY, at(7, 1), SIZE + 1);
        assert_string_equal(kept(*state), "2 3 4 5 6 7.1");
        assert_int_equal(snapshot_store_prune(&s, at(7, 1), CROWDED, UINT64_C(3) * SIZE, &e), 0);
        assert_string_equal(kept(*state), "4 5 6 7.1");
        for (int hour = 2; hour <= 5; hour++)
                run(*state, SNAPSHOT_DAILY, at(7, hour), CROWDED);
        assert_string_equal(kept(*state), "6 7.5");
}

static void test_other_series(void **state) {
        nights(*state, 1, 2, ROOMY);
        add(*state, SNAPSHOT_EXTRA, NULL, at(2, 1));
        for (int hour = 2; hour <= 5; hour++)
                run(*state, SNAPSHOT_SHUTDOWN, at(2, hour), ROOMY);
        run(*state, SNAPSHOT_SHUTDOWN, at(2, 6), CROWDED);
        run(*state, SNAPSHOT_DAILY, at(2, 7), ROOMY);
        assert_string_equal(kept(*state), "1 2 e2.1 s2.5 s2.6 2.7");
        nights(*state, 3, 9, ROOMY);
        assert_string_equal(kept(*state), "s2.5 s2.6 3 4 5 6 7 8 9");
}

/* 0.5.0 gave daily names to the two snapshots of an upgrade. */
static void test_an_upgrade_by_an_earlier_release(void **state) {
        for (int hour = 0; hour <= 2; hour++)
                add(*state, SNAPSHOT_DAILY, NULL, at(1, hour));
        nights(*state, 2, 7, ROOMY);
        assert_string_equal(kept(*state), "1 1.1 1.2 2 3 4 5 6 7");
}

static void test_an_upgrade_stays_for_30_days(void **state) {
        add(*state, SNAPSHOT_UPGRADE, "v1.33.4", at(0, 9));
        add(*state, SNAPSHOT_EXTRA, NULL, at(0, 10));
        nights(*state, 1, 30, CROWDED);
        assert_string_equal(kept(*state), "u0.9 29 30");
        nights(*state, 31, 31, ROOMY);
        assert_string_equal(kept(*state), "29 30 31");
}

static void test_an_upgrade_survives_a_jump_of_the_clock(void **state) {
        add(*state, SNAPSHOT_UPGRADE, "v1.33.4", at(0, 9));
        nights(*state, 1, 2, ROOMY);
        nights(*state, 91, 91, CROWDED);
        nights(*state, 92, 96, ROOMY);
        assert_string_equal(kept(*state), "u0.9 2 91 92 93 94 95 96");
        nights(*state, 97, 97, ROOMY);
        assert_string_equal(kept(*state), "91 92 93 94 95 96 97");
}

static void test_attempts_and_the_next_upgrade(void **state) {
        for (int hour = 1; hour <= 4; hour++)
                add(*state, SNAPSHOT_UPGRADE, "v1.33.9", at(0, hour));
        nights(*state, 1, 7, ROOMY);
        assert_string_equal(kept(*state), "u0.1 u0.4 1 2 3 4 5 6 7");
        add(*state, SNAPSHOT_UPGRADE, "v1.33.10", at(7, 1));
        nights(*state, 8, 8, ROOMY);
        assert_string_equal(kept(*state), "2 3 4 5 6 7 u7.1 8");
        add(*state, SNAPSHOT_UPGRADE, "v1.33.9", at(8, 1)); /* after a restore of that version */
        nights(*state, 9, 10, CROWDED);
        assert_string_equal(kept(*state), "u7.1 u8.1 9 10");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_failed_snapshots_displace_no_good_one),
                tmp_test(test_repeated_runs_keep_the_week),
                tmp_test(test_a_month_without_power),
                tmp_test(test_the_clock_goes_back),
                tmp_test(test_a_crowded_disk_keeps_two_days),
                tmp_test(test_other_series),
                tmp_test(test_an_upgrade_by_an_earlier_release),
                tmp_test(test_an_upgrade_stays_for_30_days),
                tmp_test(test_an_upgrade_survives_a_jump_of_the_clock),
                tmp_test(test_attempts_and_the_next_upgrade),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
