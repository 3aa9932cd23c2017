/* A learner on a slow link must show progress, or its join times out and another machine removes it. */
#include "agent/base/util/file.h"
#include "agent/setup/join/learner_cause.h"
#include "tests/unit/tmpdir.h"
#include <fcntl.h>
#include <openssl/rand.h>

enum { MIB = 1 << 20, DATABASE_SIZE = 16 * MIB };

static uint64_t progress_in(char *dir) {
        const struct config config = { .etcd_data_dir = dir, .cert_dir = dir };
        const struct etcd_members none = { 0 };
        struct learner_facts facts;

        learner_probe("", &config, NULL, &none, NULL, &facts);
        assert_int_equal(facts.data_bytes, DATABASE_SIZE);
        return facts.data_progress;
}

static void test_writes_count_before_the_file_grows(void **state) {
        static unsigned char data[MIB];
        char dir[PATH_MAX], path[PATH_MAX];
        CLEANUP(closep) int fd = -1;
        uint64_t before;

        tmp_path(*state, "etcd", dir);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "etcd/member/snap", path), 0700), 0);
        fd = open(tmp_path(*state, "etcd/member/snap/db", path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        assert_int_equal(ftruncate(fd, DATABASE_SIZE), 0);
        before = progress_in(dir);
        assert_int_equal(progress_in(dir), before);

        assert_int_equal(RAND_bytes(data, sizeof data), 1);
        assert_int_equal(write(fd, data, sizeof data), sizeof data);
        assert_int_equal(fsync(fd), 0);
        assert_true(progress_in(dir) > before);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_writes_count_before_the_file_grows) };

        return cmocka_run_group_tests_name("agent/learner_progress", tests, NULL, NULL);
}
