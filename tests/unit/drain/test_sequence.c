/* The limits of the wait for a recovering replica, which need a list that fails or minutes of waiting.
 * tests/net/test_drain.sh has the wait itself, with a real API server. */
#include "agent/base/clients/etcd_kv.h"
#include "agent/lifecycle/drain/sequence.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/tree_file.h"

#define SECOND_US INT64_C(1000000)
#define POD(name, node, status)                                                                              \
        "HTTP/1.1 200 OK\r\n\r\n{\"metadata\": {}, \"items\": [{\"metadata\": {\"namespace\": \"a\", "       \
        "\"name\": \"" name "\", \"ownerReferences\": [{\"kind\": \"StatefulSet\", \"name\": \"db\", "       \
        "\"controller\": true}]}, \"spec\": {\"nodeName\": \"" node "\"}, "                                  \
        "\"status\": {\"phase\": \"Running\", " status "}}]}"

static const char own_pods[] =
        POD("db-1", "n1", "\"conditions\": [{\"type\": \"Ready\", \"status\": \"True\"}]");
/* It closes the connection, because libcurl repeats a request that fails on a reused one. */
static const char two_of_three[] =
        "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"metadata\": {}, \"items\": [{\"spec\": "
        "{\"replicas\": 3}, \"status\": {\"readyReplicas\": 2}}]}";

static unsigned records;

/* These replace etcd_kv.c: no node has left before. */
int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e) {
        (void)c, (void)key, (void)e;
        *ret = (struct etcd_value){ 0 };
        return 0;
}

int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                size_t size, struct error *e) {
        (void)c, (void)key, (void)revision, (void)data, (void)size, (void)e;
        records++;
        return 1;
}

void etcd_value_done(struct etcd_value *v) {
        (void)v;
}

/* Returns the list of a namespace in which db-2 has just crashed again. */
static const char *just_crashed(void) {
        static char reply[1024];
        const time_t now = time(NULL);
        char text[32];

        assert_true(strftime(text, sizeof text, "%FT%TZ", gmtime(&now)) > 0);
        snprintf(reply, sizeof reply,
                 POD("db-2", "n2",
                     "\"startTime\": \"2001-01-01T00:00:00Z\", "
                     "\"containerStatuses\": [{\"restartCount\": 9}], \"conditions\": [{\"type\": \"Ready\", "
                     "\"status\": \"False\", \"lastTransitionTime\": \"%s\"}]"),
                 text);
        return reply;
}

struct world {
        void *root;
        struct sequence_memory memory;
        struct error why;
};

static struct world begin(void *root) {
        server_make_pki(root);
        records = 0;
        return (struct world){ .root = root };
}

/* Runs one step for n1. `namespace` is the reply to the search for a recovering pod. */
static bool call(struct world *w, bool (*step)(const struct sequence *, struct error *),
                 const char *namespace) {
        const char *const replies[] = { own_pods, two_of_three, namespace, NULL };
        struct sequence_node node = { .name = "n1" };
        struct sequence s = { .nodes = &node, .n_nodes = 1, .memory = &w->memory };
        struct kube_server server;
        char path[PATH_MAX];
        bool complete;

        *w->memory.warning = '\0';
        server_start(&server, w->root, replies);
        assert_int_equal(
                kube_open(tmp_path(w->root, KUBE_DIR "/admin.conf", path), server.url, &s.kube, &w->why), 0);
        kube_limits(s.kube, 30000, 0);
        complete = step(&s, &w->why);
        kube_free(s.kube);
        server_stop(&server);
        assert_contains(server.asked, "/namespaces/a/pods");
        return complete;
}

static void test_a_pod_that_keeps_failing_reaches_the_limit(void **state) {
        struct world w = begin(*state);

        assert_false(call(&w, sequence_may_leave, just_crashed()));
        assert_contains(w.why.message, "db-2 is still recovering");
        w.memory.recovery.since_us -= ABSENCE_TIMEOUT_S / 2 * SECOND_US;
        assert_false(call(&w, sequence_leave, just_crashed()));
        assert_int_equal(records, 0);

        w.memory.recovery.since_us -= ABSENCE_TIMEOUT_S / 2 * SECOND_US;
        assert_true(call(&w, sequence_may_leave, just_crashed()));
        assert_contains(w.memory.warning, "n1 no longer waits for applications: StatefulSet a/db has 2 of 3");
        assert_true(call(&w, sequence_leave, just_crashed()));
        assert_string_equal(w.memory.warning, "");
        assert_int_equal(records, 1);

        /* The next work on this node waits again. */
        assert_false(call(&w, sequence_may_leave, just_crashed()));
}

static void test_a_failed_list_is_retried_and_then_reported(void **state) {
        struct world w = begin(*state);

        assert_true(call(&w, sequence_may_leave, HANG_UP));
        assert_false(call(&w, sequence_leave, HANG_UP));
        assert_false(call(&w, sequence_leave, just_crashed()));
        assert_contains(w.why.message, "db-2 is still recovering");

        assert_false(call(&w, sequence_leave, HANG_UP));
        w.memory.failing_us -= 30 * SECOND_US;
        assert_true(call(&w, sequence_leave, HANG_UP));
        assert_contains(w.memory.warning, "cannot wait for recovering replicas before the work on n1");
        assert_int_equal(records, 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_pod_that_keeps_failing_reaches_the_limit),
                tmp_test(test_a_failed_list_is_retried_and_then_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
