/* The state and the cause that init and status show for an add-on, from scripted API responses. */
#include "agent/setup/init/addon_health.h"
#include "tests/unit/kube_server.h"
#include "tests/unit/tree_file.h"
#include <signal.h>

/* Apostrophes stand for quotation marks. Everything was created at CREATED_S. */
#define OK "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n"
#define ABSENT                                                                                               \
        "HTTP/1.1 404 Not Found\r\nContent-Type: application/json\r\n\r\n{'kind': 'Status', 'reason': "      \
        "'NotFound', 'code': 404}"
#define META "'metadata': {'name': 'p', 'uid': 'u', 'creationTimestamp': '1970-01-01T01:00:00Z'}"
#define DAEMONS(ready, desired)                                                                              \
        OK "{'kind': 'DaemonSet', " META ", 'status': {'observedGeneration': 1, 'numberReady': " #ready      \
           ", 'desiredNumberScheduled': " #desired "}}"
#define DNS(ready)                                                                                           \
        OK "{'kind': 'Deployment', " META ", 'spec': {'replicas': 2}, 'status': {'readyReplicas': " #ready   \
           "}}"
#define LIST(items) OK "{'items': [" items "]}"
#define PAGE(items) OK "{'metadata': {'continue': 'next'}, 'items': [" items "]}"
#define POD(node, container)                                                                                 \
        "{" META ", 'spec': {'nodeName': '" node                                                             \
        "'}, 'status': {'containerStatuses': [{'name': 'c', " container "}]}}"
#define WAITS(reason) "'state': {'waiting': {'reason': '" reason "', 'message': 'details'}}"
#define EXITED        "'restartCount': 2, 'lastState': {'terminated': {'exitCode': 1}}, "
#define CRASHES       EXITED WAITS("CrashLoopBackOff")
#define PENDING       "{" META ", 'status': {'conditions': [{'type': 'PodScheduled', 'message': 'a taint'}]}}"
#define NODE(message)                                                                                        \
        OK "{'kind': 'Node', " META ", 'status': {'conditions': [{'type': 'Ready', 'message': '" message     \
           "'}]}}"
#define NO_OTHER LIST("")
#define NETWORK(namespace, name, scheduled, read_only)                                                       \
        "{'metadata': {'namespace': '" namespace "', 'name': '" name                                         \
        "', 'uid': 'd'}, 'status': {'desiredNumberScheduled': 1, "                                           \
        "'currentNumberScheduled': " #scheduled "}, 'spec': {'template': {'spec': {'hostNetwork': true, "    \
        "'volumes': [{'name': 'v', 'hostPath': {'path': "                                                    \
        "'/etc/cni/net.d'}}], 'initContainers': [{'volumeMounts': "                                          \
        "[{'name': 'v', 'readOnly': " #read_only "}]}]}}}}"
#define NETWORK_POD                                                                                          \
        "{'metadata': {'name': 'own', 'ownerReferences': [{'uid': 'd'}]}, 'status': {'containerStatuses': "  \
        "[{'name': 'c', " CRASHES "}]}}"

enum { CREATED_S = 3600, REPLIES = 8 };

static const struct example {
        int age_s;
        enum addon_state state; /* of the last add-on */
        const char *cause, *replies[REPLIES];
} examples[] = {
        { 999, ADDON_READY, "", { DAEMONS(3, 3), DAEMONS(3, 3), NO_OTHER, DNS(2) } },
        /* disabled with a node selector */
        { 999, ADDON_READY, "", { DAEMONS(0, 0), ABSENT, NO_OTHER, ABSENT } },
        /* a node is down */
        { 999,
          ADDON_READY,
          "",
          { DAEMONS(2, 3), LIST(POD("n2", "'ready': true")), ABSENT, NO_OTHER, ABSENT } },
        { 999, ADDON_READY, "", { ABSENT, ABSENT, NO_OTHER, DNS(1), LIST(PENDING) } },
        { 5,
          ADDON_FAILING,
          "on n1 keeps exiting with status 1 (CrashLoopBackOff): no conntrack",
          { DAEMONS(1, 3), LIST(POD("n2", CRASHES) "," POD("n1", CRASHES)), ABSENT, NO_OTHER, ABSENT } },
        { 5,
          ADDON_FAILING,
          "kubectl -n kube-flannel logs p -c c",
          { ABSENT, DAEMONS(0, 1), LIST(POD("n2", CRASHES)), NO_OTHER, ABSENT } },
        { 5,
          ADDON_FAILING,
          "(ImagePullBackOff): details",
          { ABSENT, DAEMONS(0, 1), LIST(POD("n1", WAITS("ImagePullBackOff"))), NO_OTHER, ABSENT } },
        /* several pages of pods and of events */
        { 5,
          ADDON_FAILING,
          "on n3 keeps exiting",
          { DAEMONS(1, 3), PAGE(POD("n2", WAITS("ContainerCreating"))), PAGE(POD("n3", CRASHES)),
            LIST(POD("n4", "'ready': true")), ABSENT, NO_OTHER, ABSENT } },
        { 999,
          ADDON_FAILING,
          "has no pods: new",
          { DAEMONS(0, 1), LIST(""), PAGE("{'message': 'old', 'lastTimestamp': '1'}"),
            LIST("{'message': 'new', 'lastTimestamp': '2'}"), ABSENT, NO_OTHER, ABSENT } },
        /* right after a join */
        { 5,
          ADDON_STARTING,
          "not ready",
          { DAEMONS(0, 1),
            LIST(POD("n1", "'state': {'waiting': {'reason': 'CreateContainerConfigError', "
                           "'message': 'services have not yet been read at least once'}}")),
            ABSENT, NO_OTHER, ABSENT } },
        /* after a reboot */
        { 5,
          ADDON_STARTING,
          "not ready",
          { DAEMONS(0, 1),
            LIST(POD("n1", EXITED "'state': {'terminated': {'exitCode': 255, 'reason': 'Unknown'}}")), ABSENT,
            NO_OTHER, ABSENT } },
        { 5, ADDON_STARTING, "has no pods", { DAEMONS(0, 1), LIST(""), ABSENT, NO_OTHER, ABSENT } },
        { 999,
          ADDON_FAILING,
          "is not ready: no sandbox",
          { ABSENT, ABSENT, NO_OTHER, DNS(0), LIST(POD("n1", WAITS("ContainerCreating"))),
            LIST("{'message': 'no sandbox'}"), NODE("") } },
        { 999,
          ADDON_FAILING,
          "is not scheduled: a taint",
          { ABSENT, ABSENT, NO_OTHER, DNS(0), LIST(PENDING), NODE("") } },
        { 999,
          ADDON_WAITING,
          "installed a pod network",
          { ABSENT, ABSENT, NO_OTHER, DNS(0), LIST(PENDING), NODE("reason:NetworkPluginNotReady") } },
        { 999,
          ADDON_FAILING,
          "(flannel) is not ready",
          { ABSENT, DAEMONS(1, 1), NO_OTHER, DNS(0), LIST(PENDING), NODE("reason:NetworkPluginNotReady") } },
        /* another pod network, whose selector also matches a foreign pod */
        { 5,
          ADDON_FAILING,
          "kubectl -n a-namespace-with-a-long-name logs own",
          { ABSENT, ABSENT, LIST(NETWORK("a-namespace-with-a-long-name", "net", 1, false)),
            LIST(POD("n1", CRASHES) "," NETWORK_POD), ABSENT } },
        { 999,
          ADDON_FAILING,
          "(net) is not ready",
          { ABSENT, ABSENT, LIST(NETWORK("a", "net", 1, false)), LIST(NETWORK_POD), DNS(0), LIST(PENDING),
            NODE("reason:NetworkPluginNotReady") } },
        /* DaemonSets that are not another pod network */
        { 999,
          ADDON_READY,
          "",
          { ABSENT, DAEMONS(1, 1),
            LIST(NETWORK("a", "scanner", 1, true) "," NETWORK("a", "rejected", 0, false) "," NETWORK(
                    "kube-flannel", "kube-flannel-ds", 1, false)),
            ABSENT } },
};

static void read_example(void *root, const struct example *x, struct addon_healths *ret) {
        char texts[REPLIES][2048], path[PATH_MAX];
        const char *replies[REPLIES] = { 0 };
        struct addon_query q = { .root = root, .node = "n1", .now = CREATED_S + x->age_s };
        struct kube_server server;
        struct error e;
        int r;

        for (size_t i = 0; x->replies[i]; i++) {
                snprintf(texts[i], sizeof texts[i], "%s", x->replies[i]);
                for (char *s = texts[i]; (s = strchr(s, '\''));)
                        *s = '"';
                replies[i] = texts[i];
        }
        server_start(&server, root, replies);
        assert_int_equal(
                kube_open(tmp_path(root, "/etc/kubernetes/admin.conf", path), server.url, &q.kube, &e), 0);
        kube_limits(q.kube, 0, 0);
        r = addon_health_read(&q, ret, &e);
        kube_free(q.kube);
        server_stop(&server);
        if (r < 0)
                fail_msg("example %td: %s", x - examples, e.message);
}

static void test_examples(void **state) {
        server_make_pki(*state);
        tree_put(*state, "/var/log/pods/kube-system_p_u/c/2.log",
                 "T stderr F starting\nT stderr F no conntrack\n");
        for (size_t i = 0; i < ARRAY_SIZE(examples); i++) {
                const struct addon_health *h;
                struct addon_healths all;

                read_example(*state, &examples[i], &all);
                assert_true(all.n > 0);
                h = &all.v[all.n - 1];
                if (h->state != examples[i].state || !strstr(h->cause, examples[i].cause))
                        fail_msg("example %zu: %s is %s: %s", i, h->name, addon_state_name(h->state),
                                 h->cause);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { tmp_test(test_examples) };

        signal(SIGPIPE, SIG_IGN);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
