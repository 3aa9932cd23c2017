/* Which disk is named for etcd's directory, and whether it counts as mounted. */
#include "tests/unit/tree_file.h"
#include "tests/unit/unit_states.h"

#include "agent/base/util/unit_name.h"
#include "agent/lifecycle/repair/disk.h"

static void expect(const char *root, const char *dir, const char *device, bool unmounted) {
        const struct disk disk = disk_of(root, dir);

        assert_string_equal(disk.device, device);
        assert_int_equal(disk.unmounted, unmounted);
}

static void test_the_innermost_mount_counts(void **state) {
        char link[PATH_MAX];

        tree_put(*state, "/proc/self/mounts", "/dev/a / ext4 rw 0 0\n/dev/b /disks/b ext4 rw 0 0\n");
        tree_put(*state, "/etc/fstab",
                 "UUID=b /disks/b/ ext4 rw\nUUID=c /disks/b/c ext4 nofail\n#/dev/x /disks ext4\n"
                 "/dev/d /disks/d ext4\n");
        expect(*state, "/disks/bb", "/dev/a", false);
        expect(*state, "/disks/b/member", "/dev/b", false);
        expect(*state, "/disks/b/c", "UUID=c", true);
        assert_int_equal(symlink("/disks/d/etcd", tmp_path(state[0], "link", link)), 0);
        expect(*state, tmp_path(*state, "link/member/wal", link), "/dev/d", true);
}

static void test_systemd_knows_the_mount_units(void **state) {
        static const struct unit_status units[] = {
                { .name = "no\\x2dsuch-late.mount", .state = "activating", .what = "tank/etcd" },
                { .name = "no\\x2dsuch-new.mount", .state = "active", .what = "/dev/new" },
                { 0 },
        };
        const pid_t systemd = unit_states_start(*state, units);

        expect("", "/no-such/late/etcd/member/wal", "tank/etcd", true);
        assert_string_equal(disk_of("", "/no-such/late/etcd").mount_point, "/no-such/late");
        assert_false(disk_of("", "/no-such/new/etcd").unmounted);
        assert_false(disk_of("", "/no-such/later").unmounted);
        unit_states_stop(systemd);
}

/* As `systemd-escape --path --suffix=mount` prints them. */
static void test_unit_names(void **state) {
        char name[UNIT_NAME_SIZE], path[PATH_MAX] = "/";

        (void)state;
        assert_int_equal(unit_name_of_path("/.a b/.c_d:e-\xc3\xa9", ".mount", name), 0);
        assert_string_equal(name, "\\x2ea\\x20b-.c_d:e\\x2d\\xc3\\xa9.mount");
        memset(path + 1, 'a', UNIT_NAME_SIZE - sizeof ".mount");
        assert_int_equal(unit_name_of_path(path, ".mount", name), 0);
        memset(path + strlen(path), '-', UNIT_NAME_SIZE);
        assert_int_equal(unit_name_of_path(path, ".mount", name), -ENAMETOOLONG);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_the_innermost_mount_counts),
                tmp_test(test_systemd_knows_the_mount_units),
                cmocka_unit_test(test_unit_names),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
