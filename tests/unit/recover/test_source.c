/* Data that must not be restored: it changes while it is read, differs after the test restore, or comes
 * from an unknown etcd. */
#include "agent/lifecycle/recover/database_priv.h"
#include "agent/lifecycle/recover/job.h"
#include "tests/unit/tmpdir.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/uio.h>

#define VALUE "original"

static struct {
        const char *touches; /* the file that each write modifies, as a running etcd would */
        int spoils;          /* the copy of VALUE that gets another byte, counted from 1 */
} fault;

/* Replaces the C library's function. The scratch files are written with it. */
ssize_t pwrite(int fd, const void *data, size_t size, off_t at) {
        const char *value = memmem(data, size, VALUE, strlen(VALUE));
        const ssize_t n = pwritev(fd, &(struct iovec){ (void *)data, size }, 1, at);

        if (fault.touches)
                assert_return_code(utimensat(AT_FDCWD, fault.touches, NULL, 0), errno);
        if (value && --fault.spoils == 0)
                assert_int_equal(pwritev(fd, &(struct iovec){ (char[]){ "O" }, 1 }, 1,
                                         at + (value - (const char *)data)),
                                 1);
        return n;
}

static void write_database(void *dir, const char *version, char ret_path[PATH_MAX]) {
        static const uint8_t revision[REVISION_SIZE] = { [7] = 7, [8] = '_' };
        static const struct timespec long_ago[2] = { { .tv_sec = 1 }, { .tv_sec = 1 } };
        CLEANUP(closep) int fd = creat(tmp_path(dir, "db", ret_path), 0600);
        CLEANUP(bolt_out_freep) struct bolt_out *o = NULL;

        memset(&fault, 0, sizeof fault);
        assert_int_equal(bolt_out_new(fd, &o), 0);
        bolt_out_put(o, (struct span){ revision, sizeof revision }, span_of("\x0a\x02/k\x2a\x08" VALUE));
        bolt_out_bucket(o, span_of("key"));
        bolt_out_put(o, span_of("storageVersion"), span_of(version));
        bolt_out_bucket(o, span_of("meta"));
        assert_int_equal(bolt_out_end(o), 0);
        assert_return_code(futimens(fd, long_ago), errno);
}

static int check(const char *backup) {
        CLEANUP(recover_done) struct recover x = { .root = "", .from = backup };
        struct error e;

        return recover_check(&x, &e);
}

static void test_a_backup_that_is_being_written(void **state) {
        char path[PATH_MAX];

        write_database(*state, "3.6.0", path);
        assert_int_equal(check(path), 0);
        fault.touches = path;
        assert_int_equal(check(path), -EAGAIN);
}

static void test_a_member_that_is_writing(void **state) {
        CLEANUP(source_freep) struct source *s = NULL;
        char path[PATH_MAX];
        struct error e;

        write_database(*state, "3.6.0", path);
        fault.touches = path;
        assert_int_equal(source_from_member(NULL, *state, &s, &e), -EAGAIN);
        fault.touches = NULL;
        assert_int_equal(source_from_member(NULL, *state, &s, &e), 0);
}

/* The first copy is that of the backup, and the second one is the restored database. */
static void test_a_restore_that_changes_a_value(void **state) {
        char path[PATH_MAX];

        write_database(*state, "3.6.0", path);
        fault.spoils = 2;
        assert_int_equal(check(path), -EIO);
}

static void test_the_database_of_a_newer_etcd(void **state) {
        char path[PATH_MAX];

        write_database(*state, "4.0.0", path);
        assert_int_equal(check(path), -EPROTO);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_backup_that_is_being_written),
                tmp_test(test_a_member_that_is_writing),
                tmp_test(test_a_restore_that_changes_a_value),
                tmp_test(test_the_database_of_a_newer_etcd),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
