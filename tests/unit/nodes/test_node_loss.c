/* Tests the cases of a node's loss that tests/sim/loss_sim.c and tests/net/test_dns.sh leave out. */
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/failover/nodes/account.h"
#include "agent/failover/nodes/ballot.h"
#include "agent/failover/nodes/grace.h"
#include "agent/failover/nodes/selection.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "tests/unit/tmpdir.h"

/* Parses JSON that is written with single quotes. */
static json_t *parse(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);
        json_t *value;

        for (char *p = copy; (p = strchr(p, '\'')); p++)
                *p = '"';
        assert_non_null(value = json_loads(copy, 0, NULL));
        return value;
}

static void deliver(struct cache *c, kube_object_fn fn, const char *array) {
        CLEANUP(jread_decref) json_t *objects = parse(array);

        for (size_t i = 0; i < json_array_size(objects); i++)
                assert_int_equal(fn(c, json_array_get(objects, i), false), 0);
}

/* Records a round for each character: + an answer, - silence. */
static void play(struct evidence *e, const char *rounds, int64_t now_ms) {
        for (; *rounds; rounds++)
                evidence_probe(e, *rounds == '+', now_ms);
}

static void test_who_decides(void **state) {
        static const struct {
                const char *rounds;
                unsigned members, votes, suspects, nodes;
                enum loss_action action;
                bool may_act, dns;
        } rows[] = {
                { "+-----", 1, 1, 1, 2, LOSS_WITHDRAWN, true, false },
                { "+-----", 4, 2, 1, 9, LOSS_NONE, true, false },
                { "+-----", 2, 1, 1, 2, LOSS_NONE, true, true }, /* two masters and an external etcd */
                { "+----", 3, 0, 1, 3, LOSS_NONE, false, true }, /* the others run an older release */
                { "+---+---", 3, 2, 1, 3, LOSS_NONE, false, false },
                { "--------", 3, 2, 0, 3, LOSS_NONE, false, false },
                { "+-----", 3, 2, 1, 3, LOSS_REPORTED, false, true },
                { "+-----", 3, 2, 2, 19, LOSS_TOO_MANY, true, false },
                { "+-----", 3, 2, 2, 20, LOSS_WITHDRAWN, true, false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct evidence e = { 0 };
                struct verdict v;

                play(&e, rows[i].rounds, 1000);
                evidence_crowd(&e, rows[i].suspects, rows[i].nodes);
                v = loss_decide(&e, &(struct loss_view){ 2500, rows[i].members, rows[i].votes, false,
                                                         rows[i].may_act, false });
                assert_int_equal(v.action, rows[i].action);
                assert_int_equal(v.dns, rows[i].dns);
        }
}

#define NODE(name, ip, boot)                                                                                 \
        "{'metadata': {'name': '" name                                                                       \
        "', 'labels': {'node-role.kubernetes.io/control-plane': ''}}, 'status': "                            \
        "{'addresses': [{'type': 'InternalIP', 'address': '192.0.2." ip "'}], 'nodeInfo': {'bootID': '" boot \
        "'}}}"
#define THREE_NODES "[" NODE("c", "3", "") "," NODE("a", "1", "") "," NODE("b", "2", "") "]"

static enum loss_action after(struct cache *c, const char *rounds, int64_t now_ms) {
        struct cached_node *a = cache_find(&c->nodes, "a");

        play(&a->evidence, rounds, now_ms);
        return loss_decide(&a->evidence, &(struct loss_view){ now_ms, 3, 2, false, true, false }).action;
}

static void test_the_hold_down_doubles_until_a_reboot(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_node, THREE_NODES);
        assert_int_equal(after(&c, "+-----", 1000), LOSS_WITHDRAWN);
        assert_int_equal(after(&c, "+-----", 10000), LOSS_HELD_DOWN);
        assert_int_equal(after(&c, "-", 20000), LOSS_WITHDRAWN);
        assert_int_equal(after(&c, "+-----", 30000), LOSS_HELD_DOWN);
        assert_int_equal(after(&c, "-", 49000), LOSS_HELD_DOWN);
        deliver(&c, cache_node, "[" NODE("a", "1", "new") "]");
        assert_int_equal(after(&c, "-", 49000), LOSS_WITHDRAWN);
        assert_int_equal(after(&c, "-", 30000 + LOSS_WINDOW_MS), LOSS_NONE);
}

static void test_evidence_survives_a_new_list_but_not_a_new_address(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_node, THREE_NODES);
        assert_int_equal(after(&c, "+---", 1000), LOSS_NONE);
        cache_forget(&c);
        deliver(&c, cache_node, "[" NODE("a", "1", "") "]");
        cache_prune(&c);
        assert_int_equal(c.nodes.n, 1);
        assert_int_equal(after(&c, "--", 2000), LOSS_WITHDRAWN);
        deliver(&c, cache_node, "[" NODE("a", "9", "") "]");
        assert_int_equal(after(&c, "-----", 3000), LOSS_NONE);
}

static void test_a_slow_node_gets_more_time(void **state) {
        struct evidence e = { 0 };

        (void)state;
        evidence_answer(&e, 1200, 1000);
        play(&e, "-----", 3300);
        assert_int_equal(e.silent, 0);
        play(&e, "-----", 3400);
        assert_true(evidence_is_silent(&e, LOSS_VOTE_ROUNDS, 3400));
        evidence_answer(&e, 1200, 4000);
        play(&e, "+-----", 4300); /* the queue is empty again */
        assert_true(evidence_is_silent(&e, LOSS_VOTE_ROUNDS, 4300));
}

#define WITH(map, value)                                                                                     \
        "[{'metadata': {'name': 'a', '" map "': {'triarch.dev/node-failover': '" value "'}}}]"

static void test_a_node_can_opt_out(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_node, WITH("labels", "disabled"));
        assert_int_equal(after(&c, "+-----", 1000), LOSS_NONE);
        deliver(&c, cache_node, WITH("annotations", "false"));
        assert_int_equal(after(&c, "-", 1300), LOSS_NONE);
        deliver(&c, cache_node, WITH("labels", "enabled"));
        assert_int_equal(after(&c, "-", 1600), LOSS_WITHDRAWN);
}

static void test_a_longer_grace_period_leaves_the_node_ready(void **state) {
        static const struct {
                const char *version, *flag;
                enum loss_action action;
        } rows[] = {
                { "v1.33.4", "v=2", LOSS_NOT_READY },
                { "v1.33.4", "node-monitor-grace-period=20s", LOSS_NOT_READY },
                { "v1.33.4", "node-monitor-grace-period=50s", LOSS_NOT_READY },
                { "v1.31.4", "node-monitor-grace-period=50s", LOSS_WITHDRAWN },
                { "v1.33.4", "node-monitor-grace-period=1m30s", LOSS_WITHDRAWN },
                { "v1.33.4", "node-monitor-grace-period=24h", LOSS_WITHDRAWN },
        };
        char path[PATH_MAX], text[256];

        assert_int_equal(file_mkdir_p(tmp_path(*state, "etc/kubernetes/manifests", path), 0700), 0);
        tmp_path(*state, "etc/kubernetes/manifests/kube-controller-manager.yaml", path);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct config c = { .kubernetes_version = (char *)rows[i].version };
                struct loss_view view = { .now_ms = 20000, .members = 1, .votes = 1, .may_act = true };
                struct evidence e = { 0 };

                snprintf(text, sizeof text, "{kind: Pod, spec: {containers: [{command: [x, --%s]}]}}",
                         rows[i].flag);
                assert_true(file_write_text(path, 0600, text) >= 0);
                view.long_grace = node_grace_read(*state, &c).extended;
                play(&e, "+-----", 1000);
                for (int64_t ms = 1000; ms <= view.now_ms; ms += 1000)
                        evidence_lease(&e, 1, 10000, ms);
                assert_int_equal(loss_decide(&e, &view).action, rows[i].action);
        }
}

static void test_workers_learn_the_mode_without_a_request(void **state) {
        CLEANUP(jread_decref) json_t *on = NULL, *off = NULL;
        bool enabled = false;

        (void)state;
        on = parse("{'metadata': {'annotations': {'triarch.dev/node-failover-enabled': 'true'}}}");
        off = parse("{'metadata': {'annotations': {'triarch.dev/node-failover-enabled': 'false'}}}");
        assert_int_equal(loss_read_enabled(NULL, on, &enabled, NULL), 0);
        assert_true(enabled);
        assert_int_equal(loss_read_enabled(NULL, off, &enabled, NULL), 0);
        assert_false(enabled);
}

static void test_each_member_has_one_vote(void **state) {
        CLEANUP(jread_decref)
        json_t *ballots = parse("{'data': {'b': '5 a', 'c': '7 a a  x', 'removed': '9 a'}}");
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_node, THREE_NODES);
        ballot_count(&c, "b", ballots, 1000, 1300);
        assert_int_equal(((struct cached_node *)cache_find(&c.nodes, "a"))->votes, 2);
        assert_int_equal(ballot_members(&c, "b"), 3);
}

#define ON(node, pod, conditions)                                                                            \
        "{'nodeName': '" node "', 'targetRef': {'name': '" pod "'}, 'conditions': {" conditions "}}"
#define SLICE(name, service, type, endpoints)                                                                \
        "{'metadata': {'name': '" name "', 'namespace': 'kube-system', 'resourceVersion': '7', 'labels': "   \
        "{'kubernetes.io/service-name': '" service "', 'endpointslice.kubernetes.io/managed-by': "           \
        "'endpointslice-controller.k8s.io'}}, 'addressType': '" type "', 'endpoints': [" endpoints "]}"
#define LOST    ON("a", "p", "")
#define ALIVE   ON("b", "q", "")
#define UNREADY ON("b", "r", "'ready': false")

static void test_a_withdrawal_leaves_a_ready_endpoint(void **state) {
        static const struct {
                const char *slices;
                bool only_dns, patched;
        } rows[] = {
                // clang-format off
                { "[" SLICE("1", "web", "IPv4", ALIVE "," LOST) "]", false, true },
                { "[" SLICE("1", "web", "IPv4", UNREADY "," LOST) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ON("c", "silent", "") "," LOST) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ON("a", "second", "") "," LOST) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," ON("a", "p", "'ready': false")) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", UNREADY "," LOST) "," SLICE("2", "web", "IPv4", ALIVE) "]", false, true },
                { "[" SLICE("1", "web", "IPv4", LOST) "," SLICE("2", "web", "IPv6", ALIVE) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", LOST) "," SLICE("2", "other", "IPv4", ALIVE) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," LOST) "," SLICE("2", "own", "IPv4", LOST) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," LOST) "]", true, false },
                { "[" SLICE("1", "kube-dns", "IPv4", ALIVE "," LOST) "]", true, true },
                { "[" SLICE("1", "upstream", "IPv4", ALIVE "," ON("a", "coredns", "")) "]", true, true },
                // clang-format on
        };
        const struct dns_pods pods = { .v = &(struct dns_pod){ .name = "coredns" }, .n = 1 };
        CLEANUP(jread_decref)
        json_t *expected = parse("[{'op': 'replace', 'path': '/metadata/resourceVersion', 'value': '7'},"
                                 " {'op': 'add', 'path': '/endpoints/1/conditions',"
                                 "  'value': {'ready': false, 'serving': false, 'terminating': false}}]");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(selection_done) struct selection s = { 0 };
                CLEANUP(cache_done) struct cache c = { 0 };
                CLEANUP(jread_decref) json_t *patch = NULL;

                deliver(&c, cache_node, THREE_NODES);
                deliver(&c, cache_slice, rows[i].slices);
                play(&((struct cached_node *)cache_find(&c.nodes, "c"))->evidence, "+--", 1000);
                assert_int_equal(
                        selection_make(&c, cache_find(&c.nodes, "a"), rows[i].only_dns ? &pods : NULL, &s),
                        0);
                assert_int_equal(selection_patch(&s, cache_find(&c.slices, "kube-system/1"), &patch), 0);
                assert_true(rows[i].patched ? json_equal(patch, expected) : !patch);
        }
}

#define NAMED "{'nodeName': 'a', 'hostname': 'p', 'targetRef': {'name': 'p'}}"

static void test_a_name_stays_until_the_loss_is_confirmed(void **state) {
        static const struct {
                const char *slices;
                bool confirmed, kept;
        } rows[] = {
                // clang-format off
                { "[" SLICE("1", "peers", "IPv4", ALIVE "," NAMED) "]", false, true },
                { "[" SLICE("1", "peers", "IPv4", ALIVE "," NAMED) "]", true, false },
                { "[" SLICE("1", "peers", "IPv4", ALIVE "," LOST) "]", false, true },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," NAMED) "]", false, false },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," LOST) "," SLICE("2", "peers", "IPv4", ALIVE "," NAMED) "]", false, true },
                { "[" SLICE("1", "web", "IPv4", ALIVE "," LOST) "," SLICE("2", "peers", "IPv4", ALIVE "," LOST) "]", false, false },
                // clang-format on
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(selection_done) struct selection s = { 0 };
                CLEANUP(cache_done) struct cache c = { 0 };
                struct cached_node *a;

                deliver(&c, cache_node, THREE_NODES);
                deliver(&c, cache_service,
                        "[{'metadata': {'namespace': 'kube-system', 'name': 'peers'}, 'spec': {'clusterIP': "
                        "'None'}}]");
                deliver(&c, cache_slice, rows[i].slices);
                a = cache_find(&c.nodes, "a");
                a->progress.confirmed = rows[i].confirmed;
                assert_int_equal(selection_make(&c, a, NULL, &s), 0);
                assert_int_equal(selection_find(&s, "kube-system", "p")->kept, rows[i].kept);
        }
}

static void test_above_the_limit_only_kube_system_is_cached(void **state) {
        CLEANUP(cache_done) struct cache c = { .endpoints = LOSS_MAX_ENDPOINTS };

        (void)state;
        deliver(&c, cache_slice,
                "[{'metadata': {'namespace': 'a', 'name': 'b'}}," SLICE("1", "kube-dns", "IPv4", LOST) "]");
        assert_true(c.too_large);
        assert_null(cache_find(&c.slices, "a/b"));
        assert_non_null(cache_find(&c.slices, "kube-system/1"));
}

#define MEMBERS(b, c)                                                                                        \
        "{'members': [{'name': 'a', 'self': true}, {'name': 'b', 'ageMs': " b "}, {'name': 'c', 'ageMs': " c \
        "}]}"

static void test_the_agents_can_veto(void **state) {
        static const struct {
                const char *report, *node;
                bool veto;
        } rows[] = {
                { MEMBERS("1200", "50"), "b", false },       { MEMBERS("null", "50"), "b", false },
                { MEMBERS("50", "50"), "worker", false },    { "{'members': []}", "b", false },
                { MEMBERS("50", "50"), "b", true },          { MEMBERS("50", "50"), "a", true },
                { MEMBERS("1200", "1200"), "worker", true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(jread_decref) json_t *report = parse(rows[i].report);

                assert_int_equal(ballot_agent_vetoes(report, rows[i].node), rows[i].veto);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_who_decides),
                cmocka_unit_test(test_the_hold_down_doubles_until_a_reboot),
                cmocka_unit_test(test_evidence_survives_a_new_list_but_not_a_new_address),
                cmocka_unit_test(test_a_slow_node_gets_more_time),
                cmocka_unit_test(test_a_node_can_opt_out),
                cmocka_unit_test_setup_teardown(test_a_longer_grace_period_leaves_the_node_ready, tmp_setup,
                                                tmp_teardown),
                cmocka_unit_test(test_a_name_stays_until_the_loss_is_confirmed),
                cmocka_unit_test(test_each_member_has_one_vote),
                cmocka_unit_test(test_workers_learn_the_mode_without_a_request),
                cmocka_unit_test(test_a_withdrawal_leaves_a_ready_endpoint),
                cmocka_unit_test(test_above_the_limit_only_kube_system_is_cached),
                cmocka_unit_test(test_the_agents_can_veto),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
