/* The file from which the agent knows when certificates end, and what it tells of them. */
#include "agent/base/util/file.h"
#include "agent/failover/health/expiry.h"
#include "tests/unit/pki_fixture.h"
#include <errno.h>

#define DAY ((time_t)86400)

static const struct expiry_one *find(const struct expiry *x, const char *name) {
        for (size_t i = 0; i < x->n; i++)
                if (!strcmp(x->v[i].name, name))
                        return &x->v[i];
        return NULL;
}

static void put(const char *path, const char *text) {
        assert_int_equal(file_write(path, 0644, (gid_t)-1, text, strlen(text), 0), 0);
}

/* One that is missing is not in it, and one that cannot be read keeps no other out. */
static void test_written_and_read(void **state) {
        struct pki_params p = fixture_params(*state);
        char path[PATH_MAX], file[PATH_MAX];
        struct fixture_log log;
        struct pki_error pe;
        struct expiry x;
        struct stat st;
        struct error e;

        tmp_path(*state, EXPIRY_FILE, file);
        assert_int_equal(expiry_read(file, &x), -ENOENT);
        assert_int_equal(fixture_all(&p, &log, &pe), 0);
        assert_int_equal(mkdir(tmp_path(*state, "/run", path), 0755), 0);
        put(tmp_path(*state, KUBE_DIR "/scheduler.conf", path), "nothing");
        assert_int_equal(expiry_write(&p, &e), 0);
        assert_int_equal(stat(file, &st), 0);
        assert_int_equal(st.st_mode & 0777, 0644);
        assert_int_equal(expiry_read(file, &x), 0);
        assert_int_equal(x.written, FIXTURE_NOW);
        assert_int_equal(x.n, 17);
        assert_int_equal(find(&x, "admin.conf")->ends, FIXTURE_NOW + 365 * DAY);
        assert_int_equal(find(&x, "ca")->ends, FIXTURE_NOW + 3650 * DAY);
        assert_int_equal(find(&x, "scheduler.conf")->ends, 0);
        assert_null(find(&x, "kubelet-server"));
}

static void test_read_strictly(void **state) {
        static const struct {
                const char *text;
                int r;
        } cases[] = {
                { "{\"written\": 5, \"certificates\": []}", 0 },
                { "{\"written\": 5, \"certificates\": [{\"name\": \"a\", \"ends\": 7, \"later\": 1}]}", 0 },
                { "{\"written\": 5, \"certificates\": [], \"format\": 2}", -EPROTO },
                { "{\"written\": 5}", -EBADMSG },
                { "{\"written\": 5, \"certificates\": [{\"name\": \"a\"}]}", -EBADMSG },
                { "{\"written\": 5, \"certificates\": [{\"name\": \"a\", \"ends\": -1}]}", -EBADMSG },
                { "{\"written\": 5, \"certificates\": [{\"name\": \"a\\nb\", \"ends\": 1}]}", -EBADMSG },
                { "{\"written\": 5, \"certificates\": [", -EBADMSG },
                { "", -EBADMSG },
        };
        char path[PATH_MAX];
        struct expiry x;

        tmp_path(*state, "x", path);
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                put(path, cases[i].text);
                if (expiry_read(path, &x) != cases[i].r)
                        fail_msg("%s", cases[i].text);
                assert_int_equal(x.n, i == 1);
        }
}

static void expect_told(const struct expiry *x, time_t now, long want_days, const char *want) {
        char text[EXPIRY_TEXT];
        long days;

        assert_true(expiry_soon(x, now, 30 * DAY, &days, text));
        assert_string_equal(text, want);
        assert_int_equal(days, want_days);
}

static void test_what_is_told(void **state) {
        struct expiry x = {
                .v = { { "ca", 4000 * DAY }, { "apiserver", 42 * DAY }, { "admin.conf", 50 * DAY } }, .n = 3
        };
        char text[EXPIRY_TEXT];
        long days;

        (void)state;
        assert_false(expiry_soon(&(struct expiry){ .n = 0 }, 0, 30 * DAY, &days, text));
        assert_false(expiry_soon(&x, 12 * DAY, 30 * DAY, &days, text));
        expect_told(&x, 12 * DAY + 1, 29, "certificate apiserver expires in 29 days");
        expect_told(&x, 41 * DAY, 1, "certificate apiserver expires in 1 day; 1 other also expires soon");
        expect_told(&x, 42 * DAY - 1, 0,
                    "certificate apiserver expires within a day; 1 other also expires soon");
        expect_told(&x, 42 * DAY + 1, -1, "certificate apiserver has expired; 1 other also expires soon");
        x.v[0].ends = 0;
        expect_told(&x, 41 * DAY, -42, "certificate ca cannot be read; 2 others also expire soon");
}

/* A cluster whose certificates live for two days is not told of it all the time. */
static void test_notice(void **state) {
        (void)state;
        assert_int_equal(expiry_notice_s(0), 30 * DAY);
        assert_int_equal(expiry_notice_s(3650 * 86400), 30 * DAY);
        assert_int_equal(expiry_notice_s(365 * 86400), 30 * DAY);
        assert_int_equal(expiry_notice_s(2 * 86400), DAY / 6);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_written_and_read),
                tmp_test(test_read_strictly),
                cmocka_unit_test(test_what_is_told),
                cmocka_unit_test(test_notice),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
