/* Which disk is named for etcd's directory, and whether it counts as mounted. */
#include "tests/unit/tree_file.h"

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
                 "UUID=b /disks/b/ ext4 rw\nUUID=c /disks/b/c ext4 nofail\n#/dev/x /disks ext4\n");
        tree_put(*state, "/etc/systemd/system/disks-d.mount", "[Mount]\nWhat = /dev/d\nWhere=/disks/d\n");
        expect(*state, "/disks/bb", "/dev/a", false);
        expect(*state, "/disks/b/member", "/dev/b", false);
        expect(*state, "/disks/b/c", "UUID=c", true);
        assert_int_equal(symlink("/disks/d/etcd", tmp_path(state[0], "link", link)), 0);
        expect(*state, tmp_path(*state, "link/member/wal", link), "/dev/d", true);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_the_innermost_mount_counts) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
