/* The verdict of `triarch status` for masters behind a load balancer. */
#include "agent/base/common/jread.h"
#include "agent/cli/status/priv.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ETCD_WORKS .votes = true, .runs = true, .in_sync = true
#define API_WORKS  .api_runs = true, .serves = true

/* Each letter of `masters` is the probe of one master. n1 is this one. */
static const struct master_probe kinds[] = {
        ['H'] = { ETCD_WORKS, API_WORKS },
        ['W'] = { ETCD_WORKS, .witness = true },
        ['A'] = { ETCD_WORKS, .api_why = "refused" },
        ['E'] = { .votes = true, .api_runs = true, .etcd_why = "refused" },
        ['B'] = { .votes = true, .runs = true, API_WORKS, .etcd_why = "behind" },
        ['U'] = { .votes = true },
        ['L'] = { .runs = true },
        ['h'] = { API_WORKS }, /* lowercase: etcd is external */
        ['u'] = { .api_why = "timeout" },
};

static const struct example {
        const char *masters, *state;
        int tolerance;
        const char *message, *lock_holder, *own_fault;
        bool endpoint_fails, endpoint_is_master, no_leader;
} examples[] = {
        { "HHH", "healthy", 1, .message = "No action is needed" },
        { "HHW", "healthy", 1, .message = "No action is needed" },
        { "H", "healthy", 0, .message = "add masters" },
        { "HHU", "degraded", 0, .message = "Check the power, network and kubelet.service of n3." },
        { "HHHHU", "degraded", 1, .message = "n5 is unreachable" },
        { "HAH", "degraded", 0, .message = "`triarch logs --node n2 kube-apiserver`" },
        { "AHH", "degraded", 0, .message = "n1 is unhealthy" },
        { "HEH", "degraded", 0, .message = "`triarch logs --node n2 etcd`" },
        { "HBH", "degraded", 0, .message = "n2 is degraded" },
        { "HHHL", "degraded", 1, .message = "n4 is not voting" },
        { "HHH", "degraded", 1, "n1 is degraded", .own_fault = "clock: wrong" },
        { "HAH", "degraded", 0, "n2 is in maintenance", .lock_holder = "n2" },
        { "HUH", "degraded", 0, "may be restarting", .lock_holder = "n2" },
        { "HHH", "unavailable", 0, "https://lb:6443 fail. Check the load balancer", .endpoint_fails = true },
        { "AAW", "unavailable", 0, "no reachable master has a working API server", .endpoint_fails = true },
        { "BUU", "unavailable", 0, "Start or reconnect n2, n3", .endpoint_fails = true, .no_leader = true },
        { "HHH", "healthy", 0, "is one master", .endpoint_is_master = true },
        { "hhh", "healthy", 2, .message = "No action is needed" },
        { "hhu", "degraded", 1, .message = "n3 is unreachable" },
};

static void add_masters(const char *letters, struct status *s) {
        struct cluster_probe probe = { .n = strlen(letters), .external = s->options.external_etcd };

        for (unsigned i = 0; i < probe.n; i++) {
                struct etcd_member *m = &s->found.etcd.members.v[s->found.etcd.members.n++];

                snprintf(m->name, sizeof m->name, "n%u", i + 1);
                m->learner = letters[i] == 'L';
                probe.v[i] = kinds[(unsigned char)letters[i]];
                probe.v[i].self = i == 0;
                memcpy(probe.v[i].name, m->name, sizeof m->name);
        }
        status_endpoint_judge(&probe, &s->found.endpoint);
}

static json_t *status_of(const struct example *x) {
        json_t *o = json_pack("{s:s, s:s, s:s, s:{}, s:{s:b}}", "node", "n1", "class",
                              x->own_fault ? "degraded" : "healthy", "reason", x->own_fault ?: "", "cluster",
                              "etcd", "hasLeader", !x->no_leader);
        CLEANUP(status_report_done) struct status_report report = { 0 };
        struct status s = {
                .report = &report,
                .options = { .external_etcd = *x->masters == 'h', .lock_holder = x->lock_holder },
                .found.facts = facts_all(fact_good()),
                .found.etcd.listing = STATUS_MEMBERS_LISTED,
                .found.endpoint = { "https://lb:6443", .ready = !x->endpoint_fails,
                                    .is_master = x->endpoint_is_master },
        };

        assert_int_equal(status_report_read(o, STATUS_VERBATIM, &report, NULL), 0);
        add_masters(x->masters, &s);
        status_json_add(o, &s);
        return o;
}

static void test_examples(void **state) {
        (void)state;
        for (const struct example *x = examples; x < examples + ARRAY_SIZE(examples); x++) {
                CLEANUP(jread_decref) json_t *o = status_of(x);
                const json_t *v = json_object_get(o, "verdict");
                const json_t *tolerance = json_object_get(v, "failureTolerance");

                if (strcmp(json_text(v, "state"), x->state) != 0 || !json_is_integer(tolerance) ||
                    json_integer_value(tolerance) != x->tolerance ||
                    !strstr(json_text(v, "message"), x->message))
                        fail_msg("example %td (%s): %s", x - examples, x->masters, json_dumps(v, 0));
                assert_int_equal(json_array_size(json_object_get(o, "masters")), strlen(x->masters));
                assert_int_equal(json_is_false(json_at(o, "endpoint", "ready")), x->endpoint_fails);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_examples) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
