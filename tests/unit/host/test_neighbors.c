/* The warning about the neighbor tables. Their sizes and limits are plain files here, because all network
 * namespaces share the real ones. */
#include "agent/machine/host/neighbors.h"
#include "tests/unit/tree_file.h"
#include <sched.h>
#include <spawn.h>
#include <sys/wait.h>

#define STATISTICS(entries) "entries  allocs\n" entries " 0000ffff\n" entries " 0000ffff\n"

/* Expects one finding whose command has this text, or none if it is NULL. */
static void expect_remedy(void *root, const char *text) {
        CLEANUP(node_findings_done) struct node_findings all = { .node = "a", .check = "NeighborTable" };

        host_neighbors_verify(&(struct phase_ctx){ .root = root }, &all);
        assert_int_equal(all.n, text != NULL);
        if (text)
                assert_contains(all.v[0].command, text);
}

static void test_each_family_is_reported_above_80_percent(void **state) {
        tree_put(*state, "/proc/net/stat/ndisc_cache", STATISTICS("00002000"));
        tree_put(*state, "/proc/net/stat/arp_cache", STATISTICS("00000333"));
        tree_put(*state, "/proc/sys/net/ipv4/neigh/default/gc_thresh3", "1024\n");
        expect_remedy(*state, NULL);
        tree_put(*state, "/proc/net/stat/arp_cache", STATISTICS("00000334"));
        expect_remedy(*state, "'net.ipv4.neigh.default.%s\\n' gc_thresh2=8192 gc_thresh3=16384 ");
        tree_put(*state, "/proc/sys/net/ipv4/neigh/default/gc_thresh3", "16384\n");
        tree_put(*state, "/proc/sys/net/ipv6/neigh/default/gc_thresh3", "8192\n");
        expect_remedy(*state, "'net.ipv6.neigh.default.%s\\n' gc_thresh2=16384 gc_thresh3=32768 ");
}

static void add_entries(void) {
        static const char script[] = "ip link add eth0 up type veth peer name eth1 && "
                                     "ip neigh add 192.0.2.1 dev eth0 lladdr 2:0:0:0:0:1 nud permanent && "
                                     "ip neigh add 192.0.2.2 dev eth0 lladdr 2:0:0:0:0:2 nud reachable";
        const char *const argv[] = { "sh", "-c", script, NULL };
        int status = -1;
        pid_t child;

        assert_int_equal(posix_spawnp(&child, "sh", NULL, NULL, (char *const *)argv, environ), 0);
        waitpid(child, &status, 0);
        assert_int_equal(status, 0);
}

static void test_permanent_entries_count_only_in_old_kernels(void **state) {
        if (access("/sbin/ip", X_OK) < 0 || unshare(CLONE_NEWNET) < 0)
                skip();
        add_entries();
        tree_put(*state, "/proc/sys/net/ipv4/neigh/default/gc_thresh3", "1024\n");
        tree_put(*state, "/proc/net/stat/arp_cache", STATISTICS("00000334"));
        tree_put(*state, "/proc/sys/kernel/osrelease", "4.18.0\n");
        expect_remedy(*state, "ipv4");
        tree_put(*state, "/proc/sys/kernel/osrelease", "5.0.0\n");
        expect_remedy(*state, NULL);
        tree_put(*state, "/proc/net/stat/arp_cache", STATISTICS("00000335"));
        expect_remedy(*state, "ipv4");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_each_family_is_reported_above_80_percent),
                tmp_test(test_permanent_entries_count_only_in_old_kernels),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
