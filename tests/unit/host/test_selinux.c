/* SELinux labels, in a tree with a fake selinuxfs. Without SELinux, root can store any label. */
#include "agent/base/config/settings.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/parts.h"
#include "tests/unit/program.h"
#include <sys/xattr.h>

#define ETC       "system_u:object_r:etc_t:s0"
#define CONTAINER "system_u:object_r:container_file_t:s0"
#define CA_KEY    "/etc/kubernetes/pki/ca.key"

static void put(void *state, const char *name, const char *text) {
        char path[PATH_MAX];

        assert_int_equal(file_write(tmp_path(state, name, path), 0600, (gid_t)-1, text, strlen(text), 0), 0);
}

static void set_label(const char *path) {
        if (setxattr(path, "security.selinux", ETC, sizeof ETC, 0) < 0)
                skip();
}

static const char *key_label(void *state) {
        static char label[256];
        char path[PATH_MAX];

        assert_true(getxattr(tmp_path(state, CA_KEY, path), "security.selinux", label, sizeof label) > 0);
        return label;
}

static const char *label_after(void *state, const char *socket, bool worker) {
        struct config c = { .cri_socket = (char *)socket };
        char root[PATH_MAX];
        struct phase_ctx ctx = { .root = tmp_path(state, "", root), .config = &c, .worker = worker };
        struct error e = { 0 };

        assert_int_equal(host_selinux(&ctx, &e), 0);
        return key_label(state);
}

static void test_only_confined_static_pods_get_labels(void **state) {
        static const char *const dirs[] = { "/etc/kubernetes", "/etc/kubernetes/pki", "/var/lib/etcd",
                                            "/etc/containerd", "/sys/fs/selinux" };
        char path[PATH_MAX];
        struct error e = { 0 };

        for (size_t i = 0; i < ARRAY_SIZE(dirs); i++) {
                assert_int_equal(file_mkdir_p(tmp_path(*state, dirs[i], path), 0755), 0);
                set_label(path);
        }
        put(*state, CA_KEY, "key");
        set_label(tmp_path(*state, CA_KEY, path));
        put(*state, "/sys/fs/selinux/enforce", "1");
        put(*state, "/sys/fs/selinux/context", "");

        assert_string_equal(label_after(*state, "/containerd.sock", false), ETC);
        put(*state, "/etc/containerd/config.toml", "# enable_selinux = true\n  enable_selinux = false");
        assert_string_equal(label_after(*state, "/containerd.sock", false), ETC);
        put(*state, "/etc/containerd/config.toml", "version = 2\r\n\tenable_selinux =  true # on\r\n");
        assert_string_equal(label_after(*state, "/crio.sock", false), ETC);
        assert_string_equal(label_after(*state, "/containerd.sock", true), ETC);
        assert_string_equal(label_after(*state, "/containerd.sock", false), CONTAINER);

        assert_int_equal(host_selinux_undo(NULL, tmp_path(*state, dirs[0], path), ETC, &e), 0);
        assert_string_equal(key_label(*state), ETC);
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_only_confined_static_pods_get_labels) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
