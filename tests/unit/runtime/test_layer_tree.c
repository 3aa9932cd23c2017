#include "agent/base/util/file.h"
#include "agent/machine/runtime/layer_tree.h"
#include "tests/unit/program.h"

static void put(void *state, const char *name, mode_t mode, const char *text) {
        char path[PATH_MAX];

        assert_int_equal(file_write(tmp_path(state, name, path), mode, (gid_t)-1, text, strlen(text), 0), 0);
}

static struct stat stat_of(void *state, const char *name) {
        char path[PATH_MAX];
        struct stat st;

        assert_int_equal(lstat(tmp_path(state, name, path), &st), 0);
        return st;
}

static void test_only_damaged_entries_are_replaced(void **state) {
        char fresh[PATH_MAX], old[PATH_MAX], path[PATH_MAX];
        struct layer_usage expected, found;
        unsigned count = 0;
        ino_t intact;

        assert_int_equal(file_mkdir_p(tmp_path(*state, "/fresh/bin/sub", path), 0755), 0);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "/old/bin", path), 0700), 0);
        assert_int_equal(file_mkdir_p(tmp_path(*state, "/outside", path), 0755), 0);
        put(*state, "/fresh/bin/intact", 0755, "same");
        put(*state, "/old/bin/intact", 0755, "same");
        put(*state, "/fresh/bin/mode", 0755, "same");
        put(*state, "/old/bin/mode", 0600, "same");
        put(*state, "/fresh/bin/sub/file", 0644, "text");
        assert_int_equal(symlink("../../outside", tmp_path(*state, "/old/bin/sub", path)), 0);
        assert_int_equal(symlink("a", tmp_path(*state, "/fresh/same", path)), 0);
        assert_int_equal(symlink("a", tmp_path(*state, "/old/same", path)), 0);
        assert_int_equal(symlink("a", tmp_path(*state, "/fresh/other", path)), 0);
        assert_int_equal(symlink("b", tmp_path(*state, "/old/other", path)), 0);
        intact = stat_of(*state, "/old/bin/intact").st_ino;

        assert_int_equal(layer_tree_measure(tmp_path(*state, "/fresh", fresh), &expected), 0);
        assert_int_equal(layer_tree_restore(fresh, tmp_path(*state, "/old", old), &count), 0);
        assert_int_equal(count, 4);
        assert_int_equal(stat_of(*state, "/old/bin/intact").st_ino, intact);
        assert_int_equal(stat_of(*state, "/old/bin").st_mode, S_IFDIR | 0755);
        assert_int_equal(stat_of(*state, "/old/bin/mode").st_mode, S_IFREG | 0755);
        assert_int_equal(layer_tree_measure(old, &found), 0);
        assert_memory_equal(&found, &expected, sizeof found);
        assert_int_equal(rmdir(tmp_path(*state, "/outside", path)), 0);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_only_damaged_entries_are_replaced) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
