/* The hardened profile in a running cluster: what kubeadm, workers and `config accept` get of it, and the
 * route by which the cluster changes its profile. */
#include "agent/base/config/profile.h"
#include "agent/lifecycle/features/profile/pod_security.h"
#include "agent/lifecycle/node/workers/goal.h"
#include "agent/lifecycle/rollout/apply/forecast.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/render/values.h"
#include "tests/unit/tree_file.h"

#define AGENT   "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define CLUSTER "---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"

static struct config *parse(const char *text) {
        const struct config_flags flags = {
                .cluster = true, .node_name = "n1", .vip = "192.0.2.100/24", .advertise_address = "192.0.2.1"
        };
        struct config *c = NULL;

        assert_int_equal(config_parse(text, strlen(text), "F", &flags, &c, NULL), 0);
        return c;
}

static void test_kubeadm_keeps_the_settings(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(AGENT "profile: hardened\n" CLUSTER
                                       "scheduler: {extraArgs: [{name: profiling, value: 'false'}]}\n");
        CLEANUP(config_freep) struct config *live = NULL;
        CLEANUP(freep) char *text = NULL;
        size_t size;

        (void)state;
        assert_int_equal(render_cluster(c, &text, &size, NULL), 0);
        assert_contains(text, "kubelet-certificate-authority");
        assert_contains(text, "mountPath: " PROFILE_DIR);
        live = parse(text);
        assert_int_equal(profile_subtract(c, live), 0);
        assert_int_equal(live->api_server.extra_args.n + live->api_server.extra_volumes.n +
                                 live->etcd.extra_args.n,
                         0);
        assert_int_equal(live->scheduler.extra_args.n, 1);
}

static void test_a_worker_learns_of_the_own_ca(void **state) {
        CLEANUP(config_freep)
        struct config *c = parse(
                AGENT
                "profile: hardened\n" CLUSTER
                "apiServer: {extraArgs: [{name: kubelet-certificate-authority, value: /etc/own-ca.crt}]}\n");
        CLEANUP(freep) char *text = NULL;
        size_t size;

        (void)state;
        assert_int_equal(config_render_worker(c, &text, &size), 0);
        assert_contains(text, "\nkubeletServingCertificates: unmanaged\n");
}

static void test_adopt_leaves_the_kubelet_settings_to_the_profile(void **state) {
        CLEANUP(config_freep) struct config *c = parse(AGENT "profile: hardened\n"), *live = NULL;
        CLEANUP(profiled_done) struct profiled all = { 0 };
        char text[1024];

        (void)state;
        assert_int_equal(profile_expand(c, &all), 0);
        snprintf(text, sizeof text, AGENT "---\n%smaxPods: 50\n", all.kubelet_text);
        live = parse(text);
        assert_int_equal(profile_subtract(c, live), 0);
        assert_contains(live->kubelet_config_text, "maxPods: 50");
        assert_null(strstr(live->kubelet_config_text, "serverTLSBootstrap"));
        assert_null(strstr(live->kubelet_config_text, "tlsCipherSuites"));
}

/* Describes each generation: d or h for the profile, and u, s or v for the kubelets. */
static void expect_route(const char *from, const char *to, const char *expected) {
        CLEANUP(config_freep) struct config *own = parse(from);
        CLEANUP(record_done) struct record d = { 0 };
        CLEANUP(proposal_config_done) struct proposal_config pc = { 0 };
        CLEANUP(jread_decref) json_t *route = NULL;
        char found[64] = "";
        struct error e;

        assert_int_equal(record_assume(&d, own, &e), 0);
        assert_int_equal(proposal_config_parse(to, "F", d.current_gen, own, &pc, NULL, &e), 0);
        assert_int_equal(route_to_config(&d, own, &pc, &route, NULL, &e), 0);
        for (size_t i = 0; i < json_array_size(route); i++) {
                CLEANUP(config_freep) struct config *c = NULL;

                assert_int_equal(generation_config(json_array_get(route, i), own, &c, &e), 0);
                snprintf(found + strlen(found), sizeof found - strlen(found), "%c%c ", "dh"[c->profile],
                         "-usv"[profile_kubelet_certs(c)]);
        }
        assert_string_equal(found, expected);
}

static void test_routes(void **state) {
        (void)state;
        expect_route(AGENT, AGENT "profile: hardened\n", "hs hv ");
        expect_route(AGENT, AGENT "kubeletServingCertificates: verified\n", "ds dv ");
        expect_route(AGENT, AGENT "kubeletServingCertificates: signed\n", "ds ");
        expect_route(AGENT "profile: hardened\n", AGENT "profile: default\n", "ds du ");
        expect_route(AGENT "profile: hardened\n", AGENT, ""); /* an omitted profile stays */
}

static void test_later_generations_list_only_new_restarts(void **state) {
        struct plan first = { 0 }, second;
        CLEANUP(jread_decref) json_t *names = NULL;

        (void)state;
        first.parts[PLAN_ETCD] = first.parts[PLAN_APISERVER] = (struct plan_work){
                .present = true, .files = { { .text = { "old", "new" } } }, .n_files = 1
        };
        second = first;
        second.parts[PLAN_APISERVER].files[0].text[PLAN_NEW] = "newer";
        names = forecast_work_names(&second, &first);
        assert_int_equal(json_array_size(names), 1);
        assert_string_equal(json_string_value(json_array_get(names, 0)), "kube-apiserver");
}

/* Otherwise the masters would wait for certificates that the workers request only after the masters' rollout.
 */
static void test_workers_go_before_the_verification(void **state) {
        CLEANUP(config_freep)
        struct config *own = parse(AGENT "kubeletServingCertificates: signed\n"),
                      *goal = parse(AGENT "profile: hardened\n");
        CLEANUP(record_done) struct record d = { .route = json_array() };
        const struct workers_options options = WORKERS_DEFAULTS;

        (void)state;
        assert_int_equal(record_assume(&d, own, NULL), 0);
        assert_int_equal(route_add(&d, d.route, goal, NULL, NULL), 0);
        assert_true(workers_goal_of(&d, &options).applies);
        assert_int_equal(workers_goal_of(&d, &options).number, 1);
        d.stage = RECORD_MASTERS;
        assert_false(workers_goal_of(&d, &options).applies);
        assert_int_equal(workers_goal_of(&d, &options).number, 2);
}

/* tests/net/test_hardened.sh compares the other rules with a real API server. */
static void test_pod_security_by_version(void **state) {
        static const struct {
                const char *spec;
                unsigned rejected, accepted; /* adjacent minor versions */
        } cases[] = {
                { "{\"securityContext\": {\"seLinuxOptions\": {\"type\": \"container_engine_t\"}}}", 30, 31 },
                { "{\"securityContext\": {\"sysctls\": [{\"name\": \"net.ipv4.tcp_rmem\"}]}}", 31, 32 },
                { "{\"containers\": [{\"livenessProbe\": {\"httpGet\": {\"host\": \"a\"}}}]}", 34, 33 },
                { "{\"hostUsers\": false, \"containers\": [{\"securityContext\": {\"procMount\": "
                  "\"Unmasked\"}}]}",
                  34, 35 },
        };
        char reasons[POD_SECURITY_TEXT];

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                CLEANUP(jread_decref)
                json_t *pod = json_pack("{s:o}", "spec", json_loads(cases[i].spec, 0, NULL));

                assert_true(pod_security_rejects(pod, cases[i].rejected, reasons));
                assert_false(pod_security_rejects(pod, cases[i].accepted, reasons));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_kubeadm_keeps_the_settings),
                cmocka_unit_test(test_adopt_leaves_the_kubelet_settings_to_the_profile),
                cmocka_unit_test(test_a_worker_learns_of_the_own_ca),
                cmocka_unit_test(test_routes),
                cmocka_unit_test(test_later_generations_list_only_new_restarts),
                cmocka_unit_test(test_workers_go_before_the_verification),
                cmocka_unit_test(test_pod_security_by_version),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
