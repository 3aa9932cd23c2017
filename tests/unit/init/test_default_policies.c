/* Tests which runs of init give the cluster a controller for NetworkPolicies. */
#include "agent/base/common/paths.h"
#include "agent/base/config/automation.h"
#include "tests/unit/program.h"
#include "tests/unit/tree_file.h"

#define AGENT "apiVersion: triarch.dev/v1alpha1\nkind: AgentConfiguration\n"
#define OFF   AGENT "flannel: {networkPolicies: false}\n"
#define IMAGE "registry.k8s.io/networking/kube-network-policies:v"

static char out[1 << 18];

/* `option` may be NULL. */
static void init(void *root, const char *text, const char *option) {
        char file[PATH_MAX];
        const char *words[] = { "triarch",
                                "init",
                                "--root",
                                root,
                                "--config",
                                tmp_path(root, "/cluster.yaml", file),
                                "--vip=192.0.2.100/24",
                                "--interface=eth0",
                                "--node-name=n1",
                                "--apiserver-advertise-address=192.0.2.11",
                                option,
                                NULL };

        tree_put(root, "/cluster.yaml", text);
        if (program_run(words, out, sizeof out) != 0)
                fail_msg("%s", out);
}

static bool enforces(void *root) {
        CLEANUP(config_freep) struct config *c = NULL;
        char path[PATH_MAX];

        assert_int_equal(config_load(tmp_path(root, TRIARCH_CONFIG_FILE, path), NULL, &c, NULL), 0);
        return c->network_policies;
}

static bool lists_image(void *root) {
        const char *words[] = { "triarch", "config", "images", "list", "--root", root, NULL };

        assert_int_equal(program_run(words, out, sizeof out), 0);
        return strstr(out, IMAGE);
}

static bool lists_image_for_copy(void *root) {
        char path[PATH_MAX];
        const char *words[] = { "triarch", "config",   "images",
                                "list",    "--config", tmp_path(root, TRIARCH_CONFIG_FILE, path),
                                NULL };

        assert_int_equal(program_run(words, out, sizeof out), 0);
        return strstr(out, IMAGE);
}

static void forget_configuration(void *root) {
        char path[PATH_MAX];

        assert_int_equal(unlink(tmp_path(root, TRIARCH_CONFIG_FILE, path)), 0);
}

static void test_a_new_cluster_enforces(void **state) {
        assert_true(lists_image(*state));
        init(*state, AGENT, NULL);
        assert_true(enforces(*state));
        assert_true(lists_image(*state));
        init(*state, AGENT, NULL);
        assert_non_null(strstr(out, "nothing was changed"));
        forget_configuration(*state); /* as after an interruption */
        init(*state, AGENT, NULL);
        assert_true(enforces(*state));
}

static void test_an_existing_cluster_gets_no_controller(void **state) {
        CLEANUP(freep) char *stored = NULL;

        init(*state, OFF, NULL);
        stored = tree_get(*state, TRIARCH_CONFIG_FILE);
        assert_null(strstr(stored, "olicies")); /* 0.7.0 can read it */
        init(*state, AGENT, NULL);
        assert_false(enforces(*state));
        assert_false(lists_image(*state));
        assert_false(lists_image_for_copy(*state));
}

static void test_a_cluster_that_has_run_gets_no_controller(void **state) {
        init(*state, OFF, NULL);
        forget_configuration(*state);
        tree_put(*state, "/etc/cni/net.d/10-flannel.conflist", "{}");
        init(*state, AGENT, NULL);
        assert_false(enforces(*state));
}

static void test_settings_that_keep_the_default_off(void **state) {
        static const char *const cases[][3] = {
                { AGENT "cni: none\n", NULL, "" },
                { AGENT, "--skip-phases=addon/flannel", "" },
                { AGENT, "--skip-phases=addon/network-policies",
                  "because the phase addon/network-policies is skipped" },
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                char root[PATH_MAX];

                snprintf(root, sizeof root, "%s/%zu", (char *)*state, i);
                assert_int_equal(mkdir(root, 0700), 0);
                init(root, cases[i][0], cases[i][1]);
                assert_non_null(strstr(out, cases[i][2]));
                assert_false(enforces(root));
        }
}

static void test_the_operators_controller_stays_alone(void **state) {
        CLEANUP(freep) char *text = NULL;

        tree_put(*state, "/own.yaml",
                 "{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: own, namespace: kube-system},\n"
                 " spec: {template: {spec: {containers: [{name: a, image: '" IMAGE "1.1.1'}]}}}}\n");
        assert_true(asprintf(&text, AGENT "manifests: [%s/own.yaml]\n", (char *)*state) > 0);
        init(*state, text, NULL);
        assert_non_null(strstr(out, "does not enforce NetworkPolicies, because your manifests contain"));
        assert_false(enforces(*state));
}

static void test_an_omitted_field_keeps_its_value(void **state) {
        const struct config_flags flags = { .cluster = true, .any_address = true, .node_name = "n1" };

        (void)state;
        for (int on = 0; on < 2; on++) {
                CLEANUP(config_freep) struct config *omits = NULL, *forbids = NULL;
                const struct config current = { .network_policies = on };

                assert_int_equal(config_parse(AGENT, strlen(AGENT), "a", &flags, &omits, NULL), 0);
                assert_int_equal(config_parse(OFF, strlen(OFF), "b", &flags, &forbids, NULL), 0);
                config_inherit_automation(omits, &current);
                config_inherit_automation(forbids, &current);
                assert_int_equal(omits->network_policies, on);
                assert_false(forbids->network_policies);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_new_cluster_enforces),
                tmp_test(test_an_existing_cluster_gets_no_controller),
                tmp_test(test_a_cluster_that_has_run_gets_no_controller),
                tmp_test(test_settings_that_keep_the_default_off),
                tmp_test(test_the_operators_controller_stays_alone),
                cmocka_unit_test(test_an_omitted_field_keeps_its_value),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
