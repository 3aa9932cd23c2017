/* The removal of flannel's state, in network and mount namespaces of its own. */
#include "agent/setup/reset/steps.h"
#include "tests/unit/tree_file.h"
#include <linux/sockios.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>

#define SUBNET_FILE "/run/flannel/subnet.env"

static void add_bridge(const char *name) {
        CLEANUP(closep) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        char padded[IFNAMSIZ] = "";

        snprintf(padded, sizeof padded, "%s", name);
        assert_int_equal(ioctl(fd, SIOCBRADDBR, padded), 0);
}

static bool bridge_survives(struct reset r, enum config_cni cni) {
        struct config c = { .cni = cni };

        r.config = &c;
        assert_int_equal(reset_pod_network(&r, NULL), 0);
        assert_int_equal(r.warnings, 0);
        return if_nametoindex("cni0") != 0;
}

static void test_only_flannels_state_is_deleted(void **state) {
        const struct reset live = { .root = "" };

        (void)state;
        if (unshare(CLONE_NEWNET | CLONE_NEWNS) < 0)
                skip();
        assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
        assert_int_equal(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
        add_bridge("cni0");
        add_bridge("flannel.1");
        add_bridge("docker0");
        assert_true(bridge_survives(live, CNI_FLANNEL)); /* flannel has not run */
        tree_put((char[]){ "/" }, SUBNET_FILE, "FLANNEL_SUBNET=10.244.1.1/24\n");
        assert_true(bridge_survives(live, CNI_NONE));
        assert_true(bridge_survives((struct reset){ .root = "/run/tree" }, CNI_FLANNEL));
        assert_true(bridge_survives((struct reset){ .root = "", .keep_kubernetes = true }, CNI_FLANNEL));

        assert_false(bridge_survives(live, CNI_FLANNEL));
        assert_int_equal(if_nametoindex("flannel.1"), 0);
        assert_int_not_equal(if_nametoindex("docker0"), 0);
        assert_int_equal(access(SUBNET_FILE, F_OK), -1);
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_only_flannels_state_is_deleted) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
