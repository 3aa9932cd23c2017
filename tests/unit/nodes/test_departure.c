/* A node's announcement of its shutdown, and the masters' retries. tests/net/test_dns.sh has the withdrawal
 * itself. */
#include "agent/base/common/jread.h"
#include "agent/base/common/wait.h"
#include "agent/failover/nodes/departure.h"
#include "agent/failover/nodes/monitor.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/tree_file.h"
#include "tests/unit/virtual_clock.h"
#include <errno.h>
#include <signal.h>

#define OK      "HTTP/1.1 200 OK\r\n\r\n"
#define RENEWED "2001-01-01T00:00:00.000000Z"
#define NODE    OK "{\"status\": {\"nodeInfo\": {\"bootID\": \"original\"}}}"
#define LEASE   OK "{\"spec\": {\"renewTime\": \"" RENEWED "\"}}"

enum { ROUNDS = 20 };

static struct kube *connect_to(struct kube_server *server, void *root, const char *const *replies) {
        char path[PATH_MAX];
        struct kube *k;
        struct error e;

        server_make_pki(root);
        server_start(server, root, replies);
        assert_int_equal(kube_open(tmp_path(root, KUBE_DIR "/admin.conf", path), server->url, &k, &e), 0);
        return k;
}

static int announce(struct kube_server *server, void *root, const char *boot_id, const char *lease) {
        const char *const replies[] = { NODE, lease, LEASE, NODE, NULL };
        struct kube *k = connect_to(server, root, replies);
        struct departure d;
        struct error e;
        int r = departure_prepare(k, "w1", boot_id, &d, &e);

        if (r == 0)
                r = departure_announce(k, &d, &e);
        kube_free(k);
        server_stop(server);
        return r;
}

static void test_a_node_without_a_lease_creates_it(void **state) {
        struct kube_server server;

        assert_int_equal(announce(&server, *state, "original", "HTTP/1.1 404 Not Found\r\n\r\n{}"), 0);
        assert_contains(server.asked, "POST /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases");
        assert_contains(server.asked, "\"" LOSS_DEPARTURE "\":\"" RENEWED "\"");
}

static void test_a_node_announces_its_shutdown(void **state) {
        struct kube_server server;

        assert_int_equal(announce(&server, *state, "original", LEASE), 0);
        assert_contains(server.asked, "PATCH /api/v1/nodes/w1/status");
        assert_contains(server.asked, "\"" LOSS_DEPARTURE "\":\"" RENEWED "\"");
}

static void test_a_clone_does_not_announce_that_of_the_original(void **state) {
        struct kube_server server;

        assert_int_equal(announce(&server, *state, "clone", LEASE), -ESTALE);
        assert_null(strstr(server.asked, "PATCH"));
}

/* Runs a round each second, in which the API answers each write with `failure`. An "x" in the trace is a
 * round with a write. */
static void expect_attempts(void *root, const char *failure, const char *wanted) {
        CLEANUP(jread_decref)
        json_t *node = json_pack("{s:{s:s, s:{s:s}}}", "metadata", "name", "w1", "annotations",
                                 LOSS_DEPARTURE, RENEWED);
        const struct config config = { .node_name = (char[]){ "n1" } };
        struct monitor m = { .config = &config, .access = LOSS_ACCESS_ACT };
        const char *replies[2 * ROUNDS + 1] = { 0 };
        char trace[ROUNDS + 1] = "";
        struct loss_state published;
        struct kube_server server;

        for (size_t i = 0; i < ARRAY_SIZE(replies) - 1; i++)
                replies[i] = i % 2 ? failure : LEASE;
        m.kube = m.admin = connect_to(&server, root, replies);
        assert_int_equal(cache_node(&m.cache, node, false), 0);
        for (size_t i = 0; i < ROUNDS; i++) {
                const char *requests = server.asked + strlen(server.asked);

                monitor_act(&m, monitor_assess(&m));
                trace[i] = strstr(requests, "PATCH") ? 'x' : '.';
                wait_pause(1000);
        }
        ((struct cached_node *)m.cache.nodes.v[0])->member = true;
        monitor_state(&m, &published);
        assert_string_equal(published.departing.v[0], "w1");
        cache_done(&m.cache);
        kube_free(m.kube);
        server_stop(&server);
        assert_string_equal(trace, wanted);
}

static void test_a_master_backs_off_if_the_withdrawal_keeps_failing(void **state) {
        expect_attempts(*state, "HTTP/1.1 403 Forbidden\r\n\r\n{}", "xxxxxxx.........x...");
}

static void test_a_conflict_with_another_master_causes_no_delay(void **state) {
        expect_attempts(*state, "HTTP/1.1 409 Conflict\r\n\r\n{\"reason\": \"Conflict\"}",
                        "xxxxxxxxxxxxxxxxxxxx");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_node_announces_its_shutdown),
                tmp_test(test_a_node_without_a_lease_creates_it),
                tmp_test(test_a_clone_does_not_announce_that_of_the_original),
                tmp_test(test_a_master_backs_off_if_the_withdrawal_keeps_failing),
                tmp_test(test_a_conflict_with_another_master_causes_no_delay),
        };

        signal(SIGPIPE, SIG_IGN);
        alarm(600); /* a request beyond the script would never time out */
        return cmocka_run_group_tests(tests, NULL, NULL);
}
