/* Tests when a machine counts as down, and what a failover may change. tests/net/test_dns.sh uses real
 * probes. */
#include "agent/base/common/jread.h"
#include "agent/failover/dns/failover.h"
#include "agent/failover/dns/monitor.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Parses JSON that is written with single quotes. */
static json_t *parse(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);
        json_t *value;

        for (char *p = copy; (p = strchr(p, '\'')); p++)
                *p = '"';
        assert_non_null(value = json_loads(copy, 0, NULL));
        return value;
}

/* Records a round for each letter: p the pod answers, n only the node does, - silence. */
static void play(struct dns_target *t, const char *rounds) {
        for (; *rounds; rounds++)
                dns_target_record(t, *rounds == 'p'   ? DNS_POD_ANSWERS
                                     : *rounds == 'n' ? DNS_NODE_ANSWERS
                                                      : DNS_SILENT);
}

static void test_only_a_machine_that_fell_silent_is_down(void **state) {
        static const struct {
                const char *machine, *other;
                bool down;
        } rows[] = {
                { "p----", "ppppp", true },
                { "-n----", "pppppp", true }, /* a policy blocks the pod's port */
                { "p---", "pppp", false },
                { "p---p---", "pppppppp", false }, /* lost packets */
                { "p-n-n-n", "ppppppp", false },   /* the pod is gone, the machine is not */
                { "--------", "pppppppp", false }, /* a firewall has always blocked this master */
                { "p----", "p----", false },       /* this master is cut off */
                { "p----", "-----", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct dns_monitor m = { .n = 2 };

                play(&m.v[0], rows[i].machine);
                play(&m.v[1], rows[i].other);
                assert_ptr_equal(dns_monitor_down(&m), rows[i].down ? &m.v[0] : NULL);
        }
}

static void test_any_doubt_ends_the_slow_polling(void **state) {
        static const struct {
                const char *machine;
                bool calm;
        } rows[] = {
                { "pp", true }, { "p-p", true }, { "", false }, { "p-", false }, { "p-n", false },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct dns_monitor m = { .n = 2 };

                play(&m.v[0], "p");
                play(&m.v[1], rows[i].machine);
                assert_int_equal(dns_monitor_is_calm(&m), rows[i].calm);
        }
}

#define POD(name, node, ready)                                                                               \
        "{'metadata': {'name': '" name "', 'namespace': 'kube-system', 'labels': {'k8s-app': 'kube-dns'}},"  \
        " 'spec': {'nodeName': '" node "'}, 'status': {'podIP': '10.244.0.2', 'hostIP': '192.0.2.1',"        \
        " 'conditions': [{'type': 'Ready', 'status': '" ready "'}]}}"

static void update(struct dns_monitor *m, const char *text) {
        CLEANUP(dns_pods_done) struct dns_pods pods = { 0 };
        CLEANUP(jread_decref) json_t *objects = parse(text);

        assert_int_equal(dns_pods_parse(objects, &pods), 0);
        dns_monitor_update(m, &pods);
}

static void test_a_new_list_keeps_the_state_of_a_node(void **state) {
        struct dns_monitor m = { 0 };

        (void)state;
        update(&m, "[" POD("p1", "a", "True") "," POD("p2", "a", "True") "," POD("p3", "b", "False") "]");
        assert_int_equal(m.n, 1);
        play(&m.v[0], "p--");
        update(&m, "[" POD("p0", "b", "True") "," POD("p2", "a", "True") "]");
        assert_int_equal(m.n, 2);
        assert_false(m.v[0].armed);
        assert_string_equal(m.v[1].node, "a");
        assert_int_equal(m.v[1].silent, 2);
}

#define ON(node, conditions) "{'nodeName': '" node "', 'conditions': {" conditions "}}"
#define POD_ON_A(name)       "{'nodeName': 'a', 'targetRef': {'name': '" name "'}}"
#define SLICE_OF(service, type, endpoints)                                                                   \
        "{'metadata': {'resourceVersion': '7', 'labels': {'kubernetes.io/service-name': '" service           \
        "'}}, 'addressType': '" type "', 'endpoints': [" endpoints "]}"
#define SLICE(type, endpoints) SLICE_OF("kube-dns", type, endpoints)

static void test_a_failover_leaves_a_ready_endpoint(void **state) {
        static const struct {
                const char *slices;
                int result;
                bool patched;
        } rows[] = {
                { "[" SLICE("IPv4", ON("b", "'ready': true") "," ON("a", "'ready': true")) "]", 0, true },
                { "[" SLICE("IPv4", ON("b", "") "," ON("a", "")) "]", 0, true },
                { "[" SLICE("IPv4", ON("c", "'ready': false") "," ON("a", "")) "," SLICE("IPv4",
                                                                                         ON("b", "")) "]",
                  0, true },
                { "[" SLICE("IPv4", ON("b", "") "," ON("a", "'ready': false")) "]", 0, false },
                { "[" SLICE("IPv4", ON("b", "'ready': false") "," ON("a", "")) "]", -ENODATA, false },
                { "[" SLICE("IPv4", ON("a", "") "," ON("a", "")) "]", -ENODATA, false },
                { "[" SLICE("IPv4", ON("a", "")) "," SLICE("IPv6", ON("b", "")) "]", -ENODATA, false },
                { "[" SLICE_OF("upstream", "IPv4", ON("b", "") "," POD_ON_A("coredns")) "]", 0, true },
                { "[" SLICE_OF("metrics", "IPv4", ON("b", "") "," POD_ON_A("other")) "]", 0, false },
                { "[" SLICE("IPv4", ON("a", "")) "," SLICE_OF("metrics", "IPv4", ON("b", "")) "]", -ENODATA,
                  false },
        };
        const struct dns_pods pods = { .v = &(struct dns_pod){ .name = "coredns" }, .n = 1 };
        CLEANUP(jread_decref)
        json_t *expected = parse("[{'op': 'replace', 'path': '/metadata/resourceVersion', 'value': '7'},"
                                 " {'op': 'add', 'path': '/endpoints/1/conditions',"
                                 "  'value': {'ready': false, 'serving': false, 'terminating': false}}]");

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                CLEANUP(jread_decref) json_t *slices = parse(rows[i].slices), *patch = NULL;

                assert_int_equal(dns_slice_patch(&pods, slices, json_array_get(slices, 0), "a", &patch),
                                 rows[i].result);
                assert_true(rows[i].patched ? json_equal(patch, expected) : !patch);
        }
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

                assert_int_equal(dns_agent_vetoes(report, rows[i].node), rows[i].veto);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_machine_that_fell_silent_is_down),
                cmocka_unit_test(test_any_doubt_ends_the_slow_polling),
                cmocka_unit_test(test_a_new_list_keeps_the_state_of_a_node),
                cmocka_unit_test(test_a_failover_leaves_a_ready_endpoint),
                cmocka_unit_test(test_the_agents_can_veto),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
