/* The directory of the daily snapshots: which files are its own, which go and when, and that no part of one
 * ever has its name. */
#include "agent/lifecycle/snapshot/out.h"
#include "agent/lifecycle/snapshot/space.h"
#include "agent/lifecycle/snapshot/store.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <sys/file.h>
#include <sys/wait.h>

enum { DAY = 86400, T0 = 1798000000, NOW = T0 + 3 * DAY };

static void put(void *dir, const char *name, size_t size) {
        CLEANUP(freep) char *data = calloc(1, size + 1);
        char path[PATH_MAX];

        assert_int_equal(file_write(tmp_path(dir, name, path), 0600, (gid_t)-1, data, size, 0), 0);
}

static void put_day(const struct snapshot_store *s, int day, size_t size) {
        char path[PATH_MAX];

        assert_int_equal(snapshot_store_name(s, T0 + (int64_t)day * DAY, path), 0);
        put((void *)(uintptr_t)s->dir, path + strlen(s->dir), size);
}

static void test_names(void **state) {
        static const char *const others[] = { "host1-aa-20261223T041320Z.tar.zst",
                                              "host1-20261223T041320Z.tar.zst.sealed",
                                              "host1-20261223T041320Z.tar",
                                              "host1-20261323T041320Z.tar.zst",
                                              "host1-20261223T041320.tar.zst",
                                              ".host1-20261223T041320Z.tar.zst",
                                              "notes" };
        const struct snapshot_store s = { .dir = *state, .prefix = "host1" }, all = { .dir = *state };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        char path[PATH_MAX];
        struct error e;

        assert_int_equal(snapshot_store_name(&s, T0, path), 0);
        assert_string_equal(path + strlen(*state), "/host1-20261223T042640Z.tar.zst");
        put_day(&s, 0, 5);
        put_day(&s, 1, 6);
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                put(*state, others[i], 1);
        assert_int_equal(snapshot_store_list(&s, &l, &e), 0);
        assert_int_equal(l.n, 2);
        assert_int_equal(l.v[0].time_s, T0 + DAY); /* the newest first */
        assert_int_equal(l.v[0].size, 6);
        snapshot_list_done(&l);
        assert_int_equal(snapshot_store_list(&all, &l, &e), 0);
        assert_int_equal(l.n, 5);
        assert_int_equal(snapshot_store_prune(&s, NOW, INT64_MAX, 0, &e), 0);
        assert_int_equal(tmp_count(*state), ARRAY_SIZE(others) + 1);
}

static void test_names_of_all_series_sort_by_time(void **state) {
        static const enum snapshot_series order[] = { SNAPSHOT_UPGRADE, SNAPSHOT_SHUTDOWN, SNAPSHOT_EXTRA,
                                                      SNAPSHOT_DAILY, SNAPSHOT_UPGRADE };
        char previous[PATH_MAX] = "", path[PATH_MAX];

        for (size_t i = 0; i < ARRAY_SIZE(order); i++) {
                const struct snapshot_store s = { .dir = *state,
                                                  .prefix = "host1",
                                                  .series = order[i],
                                                  .version =
                                                          order[i] == SNAPSHOT_UPGRADE ? "v1.33.4" : NULL };

                assert_int_equal(snapshot_store_name(&s, T0 + (int64_t)i, path), 0);
                assert_true(strcmp(previous, path) < 0);
                snprintf(previous, sizeof previous, "%s", path);
        }
        /* Older releases read the time from the end. */
        assert_string_equal(path + strlen(*state),
                            "/host1-20261223T042644Z-upgrade-from-v1.33.4-20261223T042644Z.tar.zst");
}

static void test_former_names_keep_their_series(void **state) {
        static const struct {
                const char *name;
                enum snapshot_series series;
                const char *version;
        } files[] = {
                { "host1-20261223T042644Z-upgrade-from-v1.33.4-20261223T042644Z.tar.zst", SNAPSHOT_UPGRADE,
                  "v1.33.4" },
                { "host1-upgrade-from-v1.32.1-rc.0-20261223T042643Z.tar.zst", SNAPSHOT_UPGRADE,
                  "v1.32.1-rc.0" },
                { "host1-extra-20261223T042642Z.tar.zst", SNAPSHOT_EXTRA, "" },
                { "host1-shutdown-20261223T042641Z.tar.zst", SNAPSHOT_SHUTDOWN, "" },
        };
        const struct snapshot_store s = { .dir = *state, .prefix = "host1" };
        CLEANUP(snapshot_list_done) struct snapshot_list l = { 0 };
        struct error e;

        for (size_t i = 0; i < ARRAY_SIZE(files); i++)
                put(*state, files[i].name, 1);
        put(*state, "host1-20261223T042640Z-20261223T042640Z.tar.zst", 1); /* these two are not ours */
        put(*state, "host1-20200101T000000Z-extra-20261223T042640Z.tar.zst", 1);
        assert_int_equal(snapshot_store_list(&s, &l, &e), 0);
        assert_int_equal(l.n, ARRAY_SIZE(files));
        for (size_t i = 0; i < ARRAY_SIZE(files); i++) {
                assert_string_equal(l.v[i].name, files[i].name);
                assert_int_equal(l.v[i].series, files[i].series);
                assert_string_equal(l.v[i].version, files[i].version);
        }
}

/* Three that say that they have 1 GiB each. Others use the same disk meanwhile. */
static void test_room(void **state) {
        const struct snapshot_store s = { .dir = *state, .prefix = "host1", .reserve = 1 };
        const struct snapshot_store crowded = { .dir = *state, .prefix = "host1", .reserve = INT64_MAX };
        const int64_t gib = INT64_C(1) << 30, slack = gib / 4;
        char path[PATH_MAX];
        struct error e = { 0 };
        int64_t room;

        for (int day = 0; day < 3; day++) {
                put_day(&s, day, 0);
                assert_int_equal(snapshot_store_name(&s, T0 + (int64_t)day * DAY, path), 0);
                assert_int_equal(truncate(path, gib), 0);
        }
        assert_int_equal(snapshot_out_room(*state, 1, &room), 0);
        if (room < gib)
                skip();
        assert_int_equal(snapshot_store_make_room(&s, NOW, (uint64_t)(room - slack), &e), 0);
        assert_int_equal(tmp_count(*state), 3); /* it fits */
        assert_int_equal(snapshot_store_make_room(&s, NOW, (uint64_t)(room + 2 * gib + slack), &e), -ENOSPC);
        assert_int_equal(snapshot_store_make_room(&crowded, NOW, (uint64_t)(2 * gib + slack), &e), -ENOSPC);
        assert_int_equal(tmp_count(*state), 3); /* nothing goes for nothing */
        assert_non_null(strstr(e.message, "No old snapshot was deleted"));
        assert_int_equal(snapshot_store_make_room(&s, NOW, (uint64_t)(room + slack), &e), 1);
        assert_int_equal(tmp_count(*state), 2); /* one is enough */
        assert_int_equal(snapshot_store_make_room(&s, NOW, (uint64_t)(room + gib + slack), &e), -ENOSPC);
        assert_int_equal(tmp_count(*state), 2); /* the newest stays */
        /* A second run on the same day gives up neither that day's snapshot nor the last earlier day. */
        assert_int_equal(snapshot_store_make_room(&s, NOW - DAY + 1, (uint64_t)(room + slack), &e), -ENOSPC);
}

static void test_sweep(void **state) {
        const struct snapshot_store s = { .dir = *state, .prefix = "host1" };
        struct file_part part = FILE_PART;
        char path[PATH_MAX];

        put(*state, ".host1-20261223T041320Z.tar.zst.triarch", 5);
        put(*state, ".other.triarch", 5);
        assert_int_equal(snapshot_store_name(&s, T0, path), 0);
        assert_int_equal(file_begin(&part, path, 0600, 0), 0);
        assert_int_equal(tmp_count(*state), 3);
        snapshot_store_sweep(&s);
        assert_int_equal(tmp_count(*state), 2); /* a living writer's stays */
        assert_int_equal(file_end(&part), 0);
        file_part_done(&part);
        assert_int_equal(access(path, F_OK), 0);
}

/* ---- the file itself ---- */

static void test_no_part_has_the_name(void **state) {
        char path[PATH_MAX];
        const struct snapshot_to to = { .path = tmp_path(*state, "a", path) };
        struct snapshot_out out = { 0 };
        struct error e = { 0 };
        struct stat st;

        assert_int_equal(snapshot_out_open(&out, &to, &e), 0);
        assert_int_equal(snapshot_out_write(&out, "abc", 3), 0);
        assert_int_equal(access(path, F_OK), -1);
        snapshot_out_done(&out); /* given up */
        assert_int_equal(tmp_count(*state), 0);

        assert_int_equal(snapshot_out_open(&out, &to, &e), 0);
        assert_int_equal(snapshot_out_write(&out, "abc", 3), 0);
        assert_int_equal(snapshot_out_end(&out, &e), 0);
        snapshot_out_done(&out);
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0600);
        assert_int_equal(snapshot_out_open(&out, &to, &e), -EEXIST);
        assert_non_null(strstr(e.message, "--force"));
        snapshot_out_done(&out);
        assert_int_equal(tmp_count(*state), 1);
}

/* Asked to end while it writes, it removes its part, and ends by that signal. */
static void test_interrupted(void **state) {
        char path[PATH_MAX];
        const struct snapshot_to to = { .path = tmp_path(*state, "a", path) };
        int status;
        pid_t pid = fork();

        if (pid == 0) {
                struct snapshot_out out = { 0 };
                struct error e;

                if (snapshot_out_open(&out, &to, &e) < 0 || snapshot_out_write(&out, "abc", 3) < 0)
                        _exit(1);
                raise(SIGTERM);
                if (snapshot_out_write(&out, "abc", 3) != -EINTR || snapshot_out_end(&out, &e) != -EINTR)
                        _exit(2);
                snapshot_out_done(&out);
                _exit(3);
        }
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
        assert_int_equal(tmp_count(*state), 0);
}

static void test_little_room(void **state) {
        char path[PATH_MAX];
        const struct snapshot_to to = { .path = tmp_path(*state, "a", path), .reserve = INT64_MAX };
        static const char block[1 << 20];
        struct snapshot_out out = { 0 };
        struct error e = { 0 };
        int r = snapshot_out_open(&out, &to, &e);

        for (int i = 0; i < 20 && r == 0; i++)
                r = snapshot_out_write(&out, block, sizeof block);
        assert_int_equal(r, -ENOSPC);
        snapshot_out_error(&out, &e);
        assert_non_null(strstr(e.message, "would remain free"));
        snapshot_out_done(&out);
        assert_int_equal(tmp_count(*state), 0);
}

static void test_limits(void **state) {
        static const struct {
                uint64_t available, etcd_needs, reserve, comfortable; /* GiB of 100 */
                const char *kubelet;
        } rows[] = {
                { 18, 1, 15, 20, NULL },
                { 14, 1, 10, 20, "" },
                { 9, 1, 5, 20, "[" },
                { 9, 8, 8, 20, NULL },
                { 2, 0, 5, 20, NULL },
                { 30, 0, 25, 30, "evictionSoft: {nodefs.available: 25%}" },
                { 30, 0, 20, 25, "evictionHard: {imagefs.available: 20480Mi}" },
                { 30, 0, 6, 11, "evictionHard: {imagefs.available: 100%, nodefs.available: 6Gi}" },
                { 30, 0, 5, 10, "evictionHard: {imagefs.available: nan, nodefs.available: -1e99T}" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct snapshot_disk disk = { UINT64_C(100) << 30, rows[i].available << 30,
                                                    rows[i].etcd_needs << 30 };
                const struct snapshot_limits limits = snapshot_limits(&disk, rows[i].kubelet);

                assert_int_equal(limits.reserve, rows[i].reserve << 30);
                assert_int_equal(limits.comfortable, rows[i].comfortable << 30);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_names),
                tmp_test(test_names_of_all_series_sort_by_time),
                tmp_test(test_former_names_keep_their_series),
                tmp_test(test_room),
                tmp_test(test_sweep),
                tmp_test(test_no_part_has_the_name),
                tmp_test(test_interrupted),
                tmp_test(test_little_room),
                cmocka_unit_test(test_limits),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
