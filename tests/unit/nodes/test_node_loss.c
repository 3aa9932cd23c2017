/* Tests the cases of a node's loss that tests/sim/loss_sim.c and tests/net/test_dns.sh leave out. */
#include "agent/base/clients/kube_filter.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/failover/nodes/ballot.h"
#include "agent/failover/nodes/grace.h"
#include "agent/failover/nodes/notice.h"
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

/* Delivers each object of an array as a watch does, with only the fields that the cache asks for. */
static void deliver(struct cache *c, kube_object_fn fn, const char *array) {
        struct kube_filter filter = kube_filter_begin(fn == cache_node    ? cache_node_fields
                                                      : fn == cache_slice ? cache_slice_fields
                                                                          : cache_service_fields);
        CLEANUP(jread_decref) json_t *whole = parse(array), *objects = NULL;
        CLEANUP(freep) char *text = json_dumps(whole, JSON_COMPACT), *kept = strdup(text);

        objects = jread_parse(kept, kube_filter_feed(&filter, text, strlen(text), kept, 0));
        assert_non_null(objects);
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

#define NODE_AT(name, ip)                                                                                    \
        "{'metadata': {'name': '" name "'}, 'status': {'addresses': [{'type': 'InternalIP', 'address': '" ip \
        "'}]}}"
#define POD_AT(node, ip) "{'nodeName': '" node "', 'addresses': ['" ip "'], 'conditions': {'ready': false}}"
#define SLICE_BY(manager, pods)                                                                              \
        "[{'metadata': {'namespace': 'n', 'name': '" manager                                                 \
        "', 'labels': {'endpointslice.kubernetes.io/managed-by': '" manager "'}}, 'endpoints': [" pods "]}]"
#define SLICE_WITH(pods) SLICE_BY("endpointslice-controller.k8s.io", pods)

static void expect_notice(struct cache *c, int64_t now_ms, const char *silent, const char *dead) {
        CLEANUP(loss_notice_done) struct loss_notice notice = { 0 };
        CLEANUP(jread_decref) json_t *patch = NULL;

        loss_stages_update(c, now_ms, now_ms / 1000);
        loss_notice_make(c, &notice);
        patch = loss_notice_patch(&notice, 1);
        assert_string_equal(json_text(json_at(patch, "metadata", "annotations"), "triarch.dev/silent"),
                            silent);
        assert_string_equal(json_text(json_at(patch, "metadata", "annotations"), "triarch.dev/dead"), dead);
}

static void test_notice_follows_the_verdict(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };
        struct cached_node *a;

        (void)state;
        deliver(&c, cache_node, "[" NODE_AT("a", "10.0.0.1") "," NODE_AT("b", "10.0.0.2") "]");
        /* a also claims the IP of b for a pod, and a foreign slice names any address. */
        deliver(&c, cache_slice,
                SLICE_WITH(POD_AT("a", "10.1.0.1") "," POD_AT("a", "fd00::1") "," POD_AT(
                        "a", "10.0.0.2") "," POD_AT("b", "10.2.0.1")));
        deliver(&c, cache_slice, SLICE_BY("other", POD_AT("a", "10.9.0.1") "," POD_AT("b", "fd00::1")));
        a = cache_find(&c.nodes, "a");
        play(&a->evidence, "+-----", 1000);
        expect_notice(&c, 3000, "", "");

        /* The Node is not ready, but its kubelet may have been stopped before the silence. */
        a->evidence.lost = true;
        expect_notice(&c, 3000, "10.0.0.1 10.1.0.1 fd00::1", "");

        /* Both pods are deleted, and a new pod takes one of their addresses. */
        deliver(&c, cache_slice, SLICE_WITH(POD_AT("b", "10.1.0.1")));
        a->progress.confirmed = true;
        expect_notice(&c, 18000, "", "10.0.0.1 fd00::1");
        expect_notice(&c, 100000, "", "");

        /* With an extended grace period, Kubernetes marks the Node later. */
        for (int64_t ms = 3000; ms < 30000; ms += 1000)
                evidence_lease(&a->evidence, 1, 10000, ms);
        a->ready_since = 300;
        expect_notice(&c, 301000, "", "10.0.0.1");
        a->evidence.exempt = true; /* it opts out after the verdict */
        expect_notice(&c, 301000, "", "");
        a->evidence.exempt = false;
        play(&a->evidence, "+", 302000);
        expect_notice(&c, 302000, "", "");
}

#define READY_AT(node, pod, ip)                                                                              \
        "{'nodeName': '" node "', 'targetRef': {'name': '" pod "'}, 'addresses': ['" ip "']}"
#define MANAGED(manager, name, port, pods)                                                                   \
        "{'metadata': {'namespace': 'default', 'name': '" name                                               \
        "', 'labels': {'kubernetes.io/service-name': '" name                                                 \
        "', 'endpointslice.kubernetes.io/managed-by': '" manager "'}}, 'ports': [{'port': " port             \
        "}], 'endpoints': [" pods "]}"
#define SERVICE(name, port, pods) MANAGED("endpointslice-controller.k8s.io", name, port, pods)
#define DB                        READY_AT("a", "db", "10.1.0.1")
#define ON_HOST(pod)              READY_AT("a", pod, "192.0.2.1")
#define SURVIVOR                  READY_AT("b", "other", "10.2.0.1")

static void test_a_pod_that_stays_in_a_service_is_not_dead(void **state) {
        static const struct {
                const char *slices, *silent, *dead;
        } rows[] = {
                { "[" SERVICE("db", "1", DB "," SURVIVOR) "]", "", "10.1.0.1 192.0.2.1" },
                { "[" SERVICE("db", "1", DB) "]", "10.1.0.1", "192.0.2.1" },
                /* after Kubernetes' grace period */
                { "[" SERVICE("db", "1", POD_AT("a", "10.1.0.1")) "]", "10.1.0.1", "192.0.2.1" },
                { "[" SERVICE("db", "1", DB) "," SERVICE("all", "1", DB "," SURVIVOR) "]", "10.1.0.1",
                  "192.0.2.1" },
                { "[" SERVICE("published", "1", DB "," SURVIVOR) "]", "10.1.0.1", "192.0.2.1" },
                { "[" SERVICE("published", "1", DB) "," SERVICE("all", "2", DB "," SURVIVOR) "]", "10.1.0.1",
                  "192.0.2.1 10.1.0.1,2" },
                { "[" SERVICE("headless", "1", ON_HOST("db")) "]", "", "192.0.2.1" },
                { "[" MANAGED("other", "db", "1", "{'addresses': ['192.0.2.1']}") "]", "192.0.2.1", "" },
                { "[" SERVICE("db", "1", ON_HOST("db")) "," SERVICE(
                          "web", "80",
                          ON_HOST("web") "," SURVIVOR) "," MANAGED("", "kubernetes", "6443",
                                                                   "{'addresses': ['192.0.2.2']}") "]",
                  "192.0.2.1", "192.0.2.1,80 192.0.2.1,6443,api" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(cache_done) struct cache c = { 0 };
                struct cached_node *a;

                deliver(&c, cache_node, THREE_NODES);
                deliver(&c, cache_slice, rows[i].slices);
                deliver(&c, cache_service,
                        "[{'metadata': {'namespace': 'default', 'name': 'published'}, 'spec': "
                        "{'publishNotReadyAddresses': true}},"
                        "{'metadata': {'namespace': 'default', 'name': 'headless'}, 'spec': {'clusterIP': "
                        "'None'}}]");
                a = cache_find(&c.nodes, "a");
                play(&a->evidence, "+-----", 1000);
                a->evidence.lost = a->progress.confirmed = true;
                expect_notice(&c, 18000, rows[i].silent, rows[i].dead);
        }
}

static void test_only_an_api_server_is_released_before_the_loss_is_confirmed(void **state) {
        CLEANUP(jread_decref)
        json_t *lease = parse("{'metadata': {'annotations': {'triarch.dev/dead': "
                              "'192.0.2.1,6443,api fd00::1,443,api 192.0.2.2,6443,other 192.0.2.3,,api'}}}");
        CLEANUP(loss_notice_done) struct loss_notice notice = { 0 };
        CLEANUP(cache_done) struct cache c = { 0 };
        struct cached_node *a;

        (void)state;
        deliver(&c, cache_node, THREE_NODES);
        deliver(&c, cache_slice, "[" MANAGED("", "kubernetes", "6443", "{'addresses': ['192.0.2.2']}") "]");
        a = cache_find(&c.nodes, "a");
        play(&a->evidence, "+-----", 1000);
        expect_notice(&c, 3000, "", "");
        a->evidence.lost = true;
        expect_notice(&c, 3000, "192.0.2.1", "192.0.2.1,6443,api");
        a->member = false;
        expect_notice(&c, 3000, "192.0.2.1", "");

        loss_notice_read(lease, &notice);
        loss_notice_drop_dead(&notice);
        assert_int_equal(notice.n_api_servers, 2);
        assert_true(loss_notice_is_api_server(&notice, &(struct vrrp_endpoint){ a->ip, 6443 }));
        assert_false(loss_notice_is_api_server(&notice, &(struct vrrp_endpoint){ a->ip, 443 }));
}

static void test_notice_fits_its_lease(void **state) {
        CLEANUP(loss_notice_done) struct loss_notice full = { 0 }, copy = { 0 };
        CLEANUP(jread_decref) json_t *patch = NULL;
        struct vrrp_ip ip = { .family = AF_INET6 };

        (void)state;
        memset(ip.b, 0xfd, sizeof ip.b);
        for (unsigned i = 0; i <= LOSS_NOTICE_ADDRESSES; i++) {
                ip.b[13] = (uint8_t)(i >> 8);
                ip.b[15] = (uint8_t)i;
                ip_set_add(&full.silent, &ip, LOSS_NOTICE_ADDRESSES);
                ip_set_add(&full.dead, &ip, LOSS_NOTICE_ADDRESSES);
        }
        while (full.n_dead_ports < LOSS_NOTICE_PORTS) {
                full.dead_ports[full.n_dead_ports] =
                        (struct vrrp_endpoint){ ip, (uint16_t)(UINT16_MAX - full.n_dead_ports) };
                full.n_dead_ports++;
        }
        patch = loss_notice_patch(&full, 7);
        assert_true(json_dumpb(patch, NULL, 0, 0) < 256 << 10);
        assert_string_equal(loss_notice_read(patch, &copy), "7");
        assert_int_equal(copy.dead.n, LOSS_NOTICE_ADDRESSES);
        assert_memory_equal(copy.dead.v, full.dead.v, copy.dead.n * sizeof ip);
        assert_int_equal(copy.n_dead_ports, LOSS_NOTICE_PORTS);
        assert_true(loss_notice_is_dead(&copy, &(struct vrrp_endpoint){ ip, UINT16_MAX }));
        assert_false(loss_notice_is_dead(&copy, &(struct vrrp_endpoint){ ip, 80 }));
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

/* Adds `count` Services whose slices all have the same pods: one on the node b, and `lost` on the node a. */
static void add_services(struct cache *c, const char *namespace, unsigned count, unsigned lost) {
        CLEANUP(jread_decref) json_t *slice = parse(SLICE("", "", "IPv4", ALIVE));
        json_t *meta = json_object_get(slice, "metadata");

        for (unsigned i = 0; i < lost; i++)
                json_array_append_new(json_object_get(slice, "endpoints"),
                                      json_pack("{s:s, s:{s:o}}", "nodeName", "a", "targetRef", "name",
                                                json_sprintf("p%u", i)));
        json_object_set_new(meta, "namespace", json_string(namespace));
        for (unsigned i = 0; i < count; i++) {
                json_object_set_new(meta, "name", json_sprintf("s%06u", i));
                json_object_set(json_object_get(meta, "labels"), "kubernetes.io/service-name",
                                json_object_get(meta, "name"));
                assert_int_equal(cache_slice(c, slice, false), 0);
        }
}

static double cpu_seconds(void) {
        return (double)clock() / CLOCKS_PER_SEC;
}

static void test_many_endpoints_do_not_delay_another_namespace(void **state) {
        static const unsigned shapes[][2] = { { 800, 100 }, { 40000, 1 } };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(shapes); i++) {
                CLEANUP(slice_queue_done) struct slice_queue queue = { 0 };
                CLEANUP(selection_done) struct selection s = { 0 };
                CLEANUP(cache_done) struct cache c = { 0 };
                const double begun = cpu_seconds();
                double filled;

                deliver(&c, cache_node, THREE_NODES);
                add_services(&c, "team", shapes[i][0], shapes[i][1]);
                add_services(&c, "team-b", 1, 1);
                filled = cpu_seconds();
                assert_int_equal(selection_make(&c, cache_find(&c.nodes, "a"), NULL, &s), 0);
                assert_int_equal(selection_queue(&s, 12345, &queue), 0);
                /* Filling the cache is the control. A quadratic selection takes hundreds of times as long. */
                assert_true(cpu_seconds() - filled < 20 * (filled - begun) + 1);
                assert_int_equal(queue.n, shapes[i][0] + 1);
                assert_true(queue.v[0].slice == cache_find(&c.slices, "team-b/s000000") ||
                            queue.v[1].slice == cache_find(&c.slices, "team-b/s000000"));
                assert_string_equal(selection_find(&s, "team-b", "p0")->slice->key, "team-b/s000000");
                assert_null(selection_find(&s, "tea", "p0"));
        }
}

static void test_a_pod_is_not_kept_for_its_namesake_in_another_namespace(void **state) {
        CLEANUP(selection_done) struct selection s = { 0 };
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_node, THREE_NODES);
        deliver(&c, cache_slice, "[" SLICE("1", "s000000", "IPv4", ON("a", "p0", "")) "]");
        add_services(&c, "kube", 1, 1);
        assert_int_equal(selection_make(&c, cache_find(&c.nodes, "a"), NULL, &s), 0);
        assert_true(selection_find(&s, "kube-system", "p0")->kept);
        assert_false(selection_find(&s, "kube", "p0")->kept);
}

static void test_above_the_limit_only_the_largest_namespace_is_dropped(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };

        (void)state;
        deliver(&c, cache_slice, "[{'metadata': {'namespace': 'default', 'name': 'kubernetes'}}]");
        deliver(&c, cache_service,
                "[{'metadata': {'namespace': 'default', 'name': 'db'}, 'spec': {'clusterIP': 'None'}}]");
        add_services(&c, "kube-system", LOSS_MAX_ENDPOINTS / 200 + 10, 98); /* the largest, but it stays */
        add_services(&c, "default-b", 1, 98);
        add_services(&c, "default", LOSS_MAX_ENDPOINTS / 200, 98);
        add_services(&c, "shop", 1, 98);
        assert_false(c.too_large);
        assert_int_equal(c.dropped, 1);
        assert_true(cache_has_dropped(&c, "default"));
        assert_non_null(cache_find(&c.slices, "default/kubernetes"));
        assert_int_equal(c.slices.n, LOSS_MAX_ENDPOINTS / 200 + 13);
        assert_int_equal(c.endpoints, 100 * (c.slices.n - 1));
        assert_int_equal(c.headless.n, 0);
        cache_forget(&c);
        add_services(&c, "default", 1, 1);
        assert_int_equal(c.slices.n, 1);
}

#define TAINTED(name, value)                                                                                 \
        "{'metadata': {'name': '" name "', 'annotations': {'triarch.dev/out-of-service': 'true'}}, 'spec': " \
        "{'taints': [{'key': 'other', 'value': 'triarch'}, {'key': '" OUT_OF_SERVICE_TAINT                   \
        "', 'value': '" value "'}]}}"

static void test_an_annotation_does_not_make_a_taint_ours(void **state) {
        CLEANUP(cache_done) struct cache c = { 0 };
        const struct cached_node *a, *b;

        (void)state;
        deliver(&c, cache_node, "[" TAINTED("a", "nodeshutdown") "," TAINTED("b", "triarch") "]");
        a = cache_find(&c.nodes, "a");
        b = cache_find(&c.nodes, "b");
        assert_true(a->out_of_service && !a->tainted_by_triarch);
        assert_true(b->out_of_service && b->tainted_by_triarch);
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

static void test_an_announced_shutdown_lasts_until_the_next_renewal(void **state) {
        enum { STAMP = 100, PERIOD_MS = 10000 };
        struct evidence e = { 0 };

        (void)state;
        evidence_announcement(&e, STAMP, 1000);
        assert_true(evidence_may_be_departing(&e, 1000));
        assert_false(evidence_is_departing(&e, 1000)); /* the Lease is not read yet */
        evidence_lease(&e, STAMP, PERIOD_MS, 1100);
        assert_true(evidence_is_departing(&e, 1200));
        assert_false(evidence_is_departing(&e, 9000)); /* the node may be back by now */
        assert_false(evidence_may_be_departing(&e, 1000 + LOSS_DEPARTURE_MS));

        evidence_lease(&e, STAMP + 60, PERIOD_MS, 9000);
        evidence_announcement(&e, STAMP, 9100);
        assert_false(evidence_may_be_departing(&e, 9100));

        evidence_announcement(&e, STAMP + 60, 9200);
        assert_true(evidence_is_departing(&e, 9200));
        e.exempt = true;
        assert_false(evidence_is_departing(&e, 9200));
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
                cmocka_unit_test(test_notice_follows_the_verdict),
                cmocka_unit_test(test_a_pod_that_stays_in_a_service_is_not_dead),
                cmocka_unit_test(test_only_an_api_server_is_released_before_the_loss_is_confirmed),
                cmocka_unit_test(test_notice_fits_its_lease),
                cmocka_unit_test(test_a_withdrawal_leaves_a_ready_endpoint),
                cmocka_unit_test(test_many_endpoints_do_not_delay_another_namespace),
                cmocka_unit_test(test_a_pod_is_not_kept_for_its_namesake_in_another_namespace),
                cmocka_unit_test(test_above_the_limit_only_the_largest_namespace_is_dropped),
                cmocka_unit_test(test_an_annotation_does_not_make_a_taint_ours),
                cmocka_unit_test(test_the_agents_can_veto),
                cmocka_unit_test(test_an_announced_shutdown_lasts_until_the_next_renewal),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
