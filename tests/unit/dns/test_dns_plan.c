/* Tests the placement rules for CoreDNS, and the surge pod that carries out a move. */
#include "agent/base/common/jread.h"
#include "agent/failover/dns/move.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NOW = 1800000000, DAY = 86400 };

/* Zero means a ready pod of the current ReplicaSet that was created now. */
struct pod {
        const char *name, *node, *replaces, *replica_set;
        bool unready, terminating, unschedulable;
        time_t age, failed_ago;
        const char *tolerates;
};
struct node {
        const char *name, *taint, *os;
        bool down, cordoned, new;
};
struct cluster {
        struct pod pods[5];
        struct node nodes[5];
};
struct row {
        const char *what;
        struct cluster cluster;
        const char *node; /* holds the lock, or is evacuated */
        enum dns_action action;
        const char *pod;
};

static json_t *pod_object(const struct pod *p) {
        return json_pack("{s:{s:s, s:s, s:s, s:o, s:s*, s:{s:s, s:s*}, s:{s:s*, s:o*}, s:[{s:s, s:s, s:s}]},"
                         " s:{s:s*, s:{s:s}, s:[{s:s, s:s}]}, s:{s:[{s:s, s:s}, {s:s, s:s}]}}",
                         "metadata", "name", p->name, "uid", p->name, "namespace", "kube-system",
                         "creationTimestamp", dns_timestamp(NOW - p->age), "deletionTimestamp",
                         p->terminating ? "2027-01-15T08:00:00Z" : NULL, "labels", "k8s-app", "kube-dns",
                         DNS_HASH, p->replaces ? NULL : "abc", "annotations", DNS_REPLACES, p->replaces,
                         DNS_FAILED, p->failed_ago ? dns_timestamp(NOW - p->failed_ago) : NULL,
                         "ownerReferences", "kind", "ReplicaSet", "name",
                         p->replica_set ? p->replica_set : "coredns-abc", "uid", "1234", "spec", "nodeName",
                         p->node, "nodeSelector", "kubernetes.io/os", "linux", "tolerations", "key",
                         p->tolerates ?: "node-role.kubernetes.io/control-plane", "effect", "NoSchedule",
                         "status", "conditions", "type", "Ready", "status", p->unready ? "False" : "True",
                         "type", "PodScheduled", "status", p->unschedulable ? "False" : "True");
}

static json_t *node_object(const struct node *n) {
        return json_pack(
                "{s:{s:s, s:{s:s}}, s:{s:b, s:[{s:s, s:s}]}, s:{s:[{s:s, s:s, s:o}]}}", "metadata", "name",
                n->name, "labels", "kubernetes.io/os", n->os ? n->os : "linux", "spec", "unschedulable",
                n->cordoned, "taints", "key", n->taint ? n->taint : "node-role.kubernetes.io/control-plane",
                "effect", "NoSchedule", "status", "conditions", "type", "Ready", "status",
                n->down ? "Unknown" : "True", "lastTransitionTime", dns_timestamp(n->new ? NOW : NOW - DAY));
}

static json_t *load(const struct cluster *c, struct dns_pods *pods) {
        CLEANUP(jread_decref) json_t *objects = json_array();
        json_t *nodes = json_array();

        for (const struct pod *p = c->pods; p->name; p++)
                assert_int_equal(json_array_append_new(objects, pod_object(p)), 0);
        for (const struct node *n = c->nodes; n->name; n++)
                assert_int_equal(json_array_append_new(nodes, node_object(n)), 0);
        assert_int_equal(dns_pods_parse(objects, pods), 0);
        assert_int_equal(pods->n, json_array_size(objects));
        return nodes;
}

static void check(const struct row *rows, size_t n, __typeof__(dns_plan_spread) *plan_of) {
        for (const struct row *r = rows; r < rows + n; r++) {
                CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
                CLEANUP(jread_decref) json_t *nodes = load(&r->cluster, &pods);
                struct dns_plan plan = plan_of(&pods, nodes, r->node, NOW);
                const char *pod = plan.pod ? plan.pod->name : "";

                if (plan.action != r->action || strcmp(pod, r->pod) != 0)
                        fail_msg("%s: action %d for \"%s\", expected %d for \"%s\"", r->what, plan.action,
                                 pod, r->action, r->pod);
        }
}

/* clang-format off */
#define POD(n, on, ...)  { .name = (n), .node = (on), __VA_ARGS__ }
#define NODE(n, ...)     { .name = (n), __VA_ARGS__ }
#define BOTH_ON_A        POD("p1", "a"), POD("p2", "a")
#define SPREAD           POD("p1", "a"), POD("p2", "b")
#define A_B              NODE("a"), NODE("b")
#define A_B_C            A_B, NODE("c")

static const struct row spread_rows[] = {
        { "a second node has joined", { { BOTH_ON_A }, { A_B } }, "", DNS_SURGE, "p2" },
        { "already spread", { { SPREAD }, { A_B_C } }, "", DNS_DONE, "" },
        { "one node", { { BOTH_ON_A }, { NODE("a") } }, "", DNS_DONE, "" },
        { "one replica", { { POD("p1", "a") }, { A_B } }, "", DNS_DONE, "" },
        { "no pod network", { { POD("p1", NULL, .unready = true), POD("p2", NULL, .unready = true) }, { A_B } }, "", DNS_DONE, "" },
        { "the other node is down", { { BOTH_ON_A }, { NODE("a"), NODE("b", .down = true) } }, "", DNS_DONE, "" },
        { "it is cordoned", { { BOTH_ON_A }, { NODE("a"), NODE("b", .cordoned = true) } }, "", DNS_DONE, "" },
        { "it is tainted", { { BOTH_ON_A }, { NODE("a"), NODE("b", .taint = "gpu") } }, "", DNS_DONE, "" },
        { "the nodeSelector excludes it", { { BOTH_ON_A }, { NODE("a"), NODE("b", .os = "windows") } }, "", DNS_DONE, "" },
        { "it is in maintenance", { { BOTH_ON_A }, { A_B } }, "b", DNS_DONE, "" },
        { "a third node is not in maintenance", { { BOTH_ON_A }, { A_B_C } }, "b", DNS_SURGE, "p2" },
        { "a pod is starting", { { BOTH_ON_A, POD("p3", "b", .unready = true) }, { A_B } }, "", DNS_WAIT, "p3" },
        { "a rollout", { { POD("p1", "a"), POD("p2", "a", .replica_set = "coredns-new") }, { A_B } }, "", DNS_WAIT, "p2" },
        { "a pod crashes on a healthy node",
          { { POD("p1", "a"), POD("p2", "b", .unready = true, .age = DAY) }, { A_B_C } }, "", DNS_DONE, "" },
        { "the node of a pod has failed",
          { { POD("p1", "a", .unready = true), POD("p2", "b") }, { NODE("a", .down = true), NODE("b"), NODE("c") } }, "", DNS_SURGE, "p1" },
        { "the surge pod is starting",
          { { BOTH_ON_A, POD("s", "b", .replaces = "p2", .unready = true, .age = 60) }, { A_B } }, "", DNS_WAIT, "s" },
        { "it is ready", { { BOTH_ON_A, POD("s", "b", .replaces = "p2") }, { A_B } }, "", DNS_ADOPT, "s" },
        { "it does not start",
          { { BOTH_ON_A, POD("s", "b", .replaces = "p2", .unready = true, .age = 121) }, { A_B } }, "", DNS_ABANDON, "s" },
        { "it fits nowhere",
          { { BOTH_ON_A, POD("s", NULL, .replaces = "p2", .unready = true, .unschedulable = true, .age = 11) }, { A_B } }, "", DNS_ABANDON, "s" },
        { "a move has just failed", { { POD("p1", "a"), POD("p2", "a", .failed_ago = 599) }, { A_B } }, "", DNS_DONE, "" },
        { "it failed long ago", { { POD("p1", "a"), POD("p2", "a", .failed_ago = 600) }, { A_B } }, "", DNS_SURGE, "p2" },
        { "a node has joined since",
          { { POD("p1", "a"), POD("p2", "a", .failed_ago = 5) }, { A_B, NODE("c", .new = true) } }, "", DNS_SURGE, "p2" },
};

static const struct row evacuate_rows[] = {
        { "no pod on the node", { { SPREAD }, { A_B_C } }, "c", DNS_DONE, "" },
        { "one pod", { { SPREAD }, { A_B } }, "a", DNS_SURGE, "p1" },
        { "the only pod", { { POD("p1", "a") }, { A_B } }, "a", DNS_SURGE, "p1" },
        { "one move at a time",
          { { BOTH_ON_A, POD("s", "b", .replaces = "p1", .unready = true) }, { A_B } }, "a", DNS_WAIT, "s" },
        { "the second pod follows",
          { { POD("p1", "a", .terminating = true), POD("p2", "a"), POD("p3", "b") }, { A_B } }, "a", DNS_SURGE, "p2" },
        { "lameduck", { { POD("p1", "a", .terminating = true), POD("p2", "b") }, { A_B } }, "a", DNS_TERMINATING, "p1" },
        { "a surge pod may still arrive",
          { { BOTH_ON_A, POD("s", NULL, .replaces = "p1", .unready = true) }, { A_B } }, "b", DNS_WAIT, "s" },
        { "one node", { { BOTH_ON_A }, { NODE("a") } }, "a", DNS_STAYS, "p1" },
        { "the last ready pod is never evicted",
          { { POD("p1", "a", .failed_ago = 1), POD("p2", "b", .unready = true) }, { NODE("a", .cordoned = true), NODE("b") } }, "a", DNS_STAYS, "p1" },
        { "no room elsewhere", { { POD("p1", "a", .failed_ago = 1), POD("p2", "b") }, { A_B } }, "a", DNS_CORDON, "p1" },
        { "no room elsewhere, cordoned",
          { { POD("p1", "a", .failed_ago = 1), POD("p2", "b") }, { NODE("a", .cordoned = true), NODE("b") } }, "a", DNS_EVICT, "p1" },
        { "no pod network", { { POD("p1", "a", .unready = true) }, { A_B } }, "a", DNS_DONE, "" },
        { "a drain before any pod is ready",
          { { POD("p1", "a", .unready = true) }, { NODE("a", .cordoned = true), NODE("b") } }, "a", DNS_EVICT, "p1" },
        { "but not of a pod that would return",
          { { POD("p1", "a", .unready = true, .tolerates = "node.kubernetes.io/unschedulable") }, { NODE("a", .cordoned = true) } }, "a", DNS_DONE, "" },
        { "and after that eviction",
          { { POD("p1", "a", .terminating = true), POD("p2", "b", .unready = true) }, { NODE("a", .cordoned = true), NODE("b") } }, "a", DNS_TERMINATING, "p1" },
        { "no kubelet could stop that pod",
          { { POD("p1", "a", .unready = true) }, { NODE("a", .cordoned = true, .down = true), NODE("b") } }, "a", DNS_DONE, "" },
        { "the kubelet is down",
          { { POD("p1", "a", .terminating = true), POD("p2", "b") }, { NODE("a", .down = true), NODE("b") } }, "a", DNS_DONE, "" },
};
/* clang-format on */

static void test_spread(void **state) {
        (void)state;
        check(spread_rows, ARRAY_SIZE(spread_rows), dns_plan_spread);
}

static void test_evacuate(void **state) {
        (void)state;
        check(evacuate_rows, ARRAY_SIZE(evacuate_rows), dns_plan_evacuate);
}

/* Plans with only the Nodes of the scope, which may have all only if the plan needs a target. */
static struct dns_plan evacuate_in_scope(const struct dns_pods *pods, const json_t *nodes, const char *node,
                                         time_t now) {
        const enum dns_scope scope = dns_evacuate_scope(pods, node);
        CLEANUP(jread_decref) json_t *read = json_array();
        struct dns_plan plan;
        json_t *object;
        size_t i;

        json_array_foreach(nodes, i, object) {
                if (scope == DNS_ALL_NODES ||
                    (scope == DNS_OWN_NODE && !strcmp(dns_node_parse(object).name, node)))
                        json_array_append(read, object);
        }
        plan = dns_plan_evacuate(pods, read, node, now);
        if (plan.action == DNS_DONE || plan.action == DNS_WAIT || plan.action == DNS_TERMINATING)
                assert_int_not_equal(scope, DNS_ALL_NODES);
        return plan;
}

static struct dns_plan spread_in_scope(const struct dns_pods *pods, const json_t *nodes, const char *busy,
                                       time_t now) {
        const enum dns_scope scope = dns_spread_scope(pods);
        const struct dns_plan plan = dns_plan_spread(pods, scope == DNS_ALL_NODES ? nodes : NULL, busy, now);

        if (plan.pod && *plan.pod->replaces)
                assert_int_equal(scope, DNS_NO_NODE);
        return plan;
}

static void test_only_the_start_of_a_move_needs_all_nodes(void **state) {
        (void)state;
        check(evacuate_rows, ARRAY_SIZE(evacuate_rows), evacuate_in_scope);
        check(spread_rows, ARRAY_SIZE(spread_rows), spread_in_scope);
}

static void test_rollout(void **state) {
        static const struct {
                struct cluster cluster;
                int observed, updated;
                bool rolling;
        } rows[] = {
                { { .pods = { SPREAD } }, 2, 2, false },
                { { .pods = { SPREAD } }, 1, 2, true },
                { { .pods = { SPREAD } }, 2, 1, true },
                { { .pods = { SPREAD, POD("p3", "a", .terminating = true) } }, 2, 2, true },
                { { .pods = { POD("p1", NULL, .unready = true) } }, 1, 0, false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
                CLEANUP(jread_decref)
                json_t *deployment = json_pack("{s:{s:i}, s:{s:i, s:i, s:i}}", "metadata", "generation", 2,
                                               "status", "observedGeneration", rows[i].observed, "replicas",
                                               2, "updatedReplicas", rows[i].updated);

                json_decref(load(&rows[i].cluster, &pods));
                assert_int_equal(dns_is_rolling(&pods, deployment), rows[i].rolling);
        }
}

static json_t *surge_pod_of(const struct cluster *c, const char *spec) {
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        CLEANUP(jread_decref) json_t *nodes = load(c, &pods);
        CLEANUP(jread_decref)
        json_t *replica_set =
                json_pack("{s:{s:{s:{s:{s:s, s:s}}, s:o}}}", "spec", "template", "metadata", "labels",
                          "k8s-app", "kube-dns", DNS_HASH, "abc", "spec", json_loads(spec, 0, NULL));
        struct dns_plan plan = dns_plan_spread(&pods, nodes, "c", NOW);

        return dns_surge_pod(&pods, &plan, replica_set);
}

#define AFFINITY(terms)                                                                                      \
        "{\"affinity\": {\"nodeAffinity\": {\"requiredDuringSchedulingIgnoredDuringExecution\": "            \
        "{\"nodeSelectorTerms\": [" terms "]}}}}"
#define NOT_ON(node) "{\"key\": \"metadata.name\", \"operator\": \"NotIn\", \"values\": [\"" node "\"]}"
#define EXCLUDED     "\"matchFields\": [" NOT_ON("a") ", " NOT_ON("c") "]"
#define ZONE(z) "\"matchExpressions\": [{\"key\": \"zone\", \"operator\": \"In\", \"values\": [\"" z "\"]}]"

static void test_surge_pod_keeps_the_operators_affinity(void **state) {
        static const struct cluster c = { { BOTH_ON_A }, { A_B_C } };
        static const char *const specs[][2] = {
                { "{}", AFFINITY("{" EXCLUDED "}") },
                { AFFINITY("{" ZONE("x") "}, {" ZONE("y") "}"),
                  AFFINITY("{" ZONE("x") ", " EXCLUDED "}, {" ZONE("y") ", " EXCLUDED "}") },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
                CLEANUP(jread_decref) json_t *pod = surge_pod_of(&c, specs[i][0]);
                CLEANUP(jread_decref) json_t *expected = json_loads(specs[i][1], 0, NULL);
                struct dns_pod parsed;

                assert_true(json_equal(json_object_get(pod, "spec"), expected));
                assert_true(dns_pod_parse(pod, &parsed));
                assert_string_equal(parsed.replaces, "p2");
                assert_string_equal(parsed.surge_hash, "abc");
                assert_string_equal(parsed.replica_set, "coredns-abc");
        }
}

static void test_masters_agree_on_the_surge_pods_name(void **state) {
        static const struct cluster views[] = {
                { { BOTH_ON_A }, { A_B } },
                { { POD("p2", "a"), POD("p0", "a", .terminating = true), POD("p1", "a") }, { A_B } },
                { { POD("p2", "a"), POD("p3", "a") }, { A_B } },
        };
        char names[ARRAY_SIZE(views)][64];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(views); i++) {
                CLEANUP(jread_decref) json_t *pod = surge_pod_of(&views[i], "{}");

                snprintf(names[i], sizeof names[i], "%s",
                         json_text(json_object_get(pod, "metadata"), "name"));
        }
        assert_string_equal(names[0], names[1]);
        assert_string_not_equal(names[0], names[2]);
}

static void test_a_deleted_pod_is_withdrawn_before_it_exits(void **state) {
        static const struct {
                struct cluster cluster;
                int deleted_ago;
                bool drained;
        } rows[] = {
                { { { POD("p1", "a", .terminating = true), POD("p2", "b") }, { A_B } }, 2, true },
                { { { POD("p1", "a", .terminating = true), POD("p2", "b") }, { A_B } }, 1, false },
                { { { POD("p1", "a", .terminating = true) }, { A_B } }, 2, false },
                { { { POD("p1", "a", .terminating = true, .unready = true), POD("p2", "b") }, { A_B } },
                  2,
                  false },
                { { { POD("p1", "a"), POD("p2", "b") }, { A_B } }, 2, false },
        };
        enum { GRACE_S = 30 }; /* ends at NOW */

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
                json_t *object;

                json_decref(load(&rows[i].cluster, &pods));
                object = json_array_get(pods.objects, 0);
                json_object_set_new(json_object_get(object, "metadata"), "deletionGracePeriodSeconds",
                                    json_integer(GRACE_S));
                assert_true(dns_pod_parse(object, pods.v));
                assert_int_equal(dns_is_drained(&pods, pods.v, NOW - GRACE_S + rows[i].deleted_ago),
                                 rows[i].drained);
        }
}

static void test_a_mirror_pod_is_not_coredns(void **state) {
        CLEANUP(jread_decref) json_t *object = pod_object(&(struct pod){ .name = "a", .node = "n1" });
        struct dns_pod pod;

        (void)state;
        assert_true(dns_pod_parse(object, &pod));
        json_object_set_new(json_at(object, "metadata", "annotations"), "kubernetes.io/config.mirror",
                            json_string(""));
        assert_false(dns_pod_parse(object, &pod));
}

static void test_a_failure_in_the_far_future_does_not_stop_a_move(void **state) {
        static const struct row row = { "future",
                                        { { { .name = "a", .node = "n1" },
                                            { "b", "n1", .failed_ago = -DAY } },
                                          { { .name = "n1" }, { .name = "n2" } } },
                                        "",
                                        DNS_SURGE,
                                        "b" };

        (void)state;
        check(&row, 1, dns_plan_spread);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_mirror_pod_is_not_coredns),
                cmocka_unit_test(test_a_failure_in_the_far_future_does_not_stop_a_move),
                cmocka_unit_test(test_spread),
                cmocka_unit_test(test_evacuate),
                cmocka_unit_test(test_only_the_start_of_a_move_needs_all_nodes),
                cmocka_unit_test(test_rollout),
                cmocka_unit_test(test_a_deleted_pod_is_withdrawn_before_it_exits),
                cmocka_unit_test(test_surge_pod_keeps_the_operators_affinity),
                cmocka_unit_test(test_masters_agree_on_the_surge_pods_name),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
