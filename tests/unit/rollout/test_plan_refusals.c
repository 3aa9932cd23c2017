/* The changes that a master refuses although no input file has caught them, as after `rollout undo` or
 * `config accept`. */
#include "agent/base/common/paths.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/certs/leaves.h"
#include "agent/lifecycle/features/list.h"
#include "agent/lifecycle/rollout/core/behind.h"
#include "templates/render.h"
#include "tests/unit/private_master.h"

#define ENCRYPTED   "keys: {encryption: {active: k0123456789abcdef}}"
#define ROTATING    "keys: {rotation: {cluster: 'accept:aaaaaaaaaaaaaaaa:bbbbbbbbbbbbbbbb:0'}}"
#define SIGNING_KEY "controllerManager: {extraArgs: [{name: cluster-signing-key-file, value: /own.key}]}"
#define API_FLAG(name, value) "apiServer: {extraArgs: [{name: " name ", value: '" value "'}]}"

static void install(const struct config *c) {
        static const char *const names[] = { "etcd",           "kube-apiserver", "kube-controller-manager",
                                             "kube-scheduler", "kubelet-config", "kubelet-flags" };
        struct error e;
        unsigned mode;

        for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
                CLEANUP(freep) char *text = NULL;

                assert_int_equal(rendered_file(c, c, names[i], &text, &e), 0);
                private_machine_put(tmpl_path(names[i], &mode), text);
        }
}

/* Returns all errors of a master that runs with `before`. */
static const char *refusal(struct settings before, struct settings after) {
        CLEANUP(jread_decref) json_t *from = generation_of(1, before), *to = generation_of(2, after);
        CLEANUP(jread_decref) json_t *findings = json_array();
        CLEANUP(config_freep) struct config *own = parse(before);
        CLEANUP(plan_freep) struct plan *plan = NULL;
        const struct transition t = { .own = own, .from = from, .to = to, .findings = findings };
        const struct pki_params pki = leaves_params("", own);
        static char errors[4096];
        const char *error;
        struct error e;

        assert_int_equal(pki_certs_ensure(&pki, "ca", NULL, NULL, NULL), 0);
        install(own);
        if (plan_make(&t, &plan, &e) < 0)
                fail_msg("%s: %s", e.file, e.message);
        FEATURE_CALL(check_plan, &t, to, plan);
        *errors = '\0';
        for (size_t at = 0; (error = finding_next(findings, FINDING_ERROR, &at));)
                text_append(errors, sizeof errors, "%s\n", error);
        return errors;
}

static void test_changes(void **state) {
        static const struct {
                struct settings before, after;
                const char *error;
        } cases[] = {
                { .after.cluster = "scheduler: {extraArgs: [{name: v, value: '3'}]}" },
                { .after.vip = "election: priority", .error = "the VIP could have two holders" },
                { .after.cluster = "etcd: {local: {dataDir: /var/lib/other}}",
                  .error = "etcd would start without its data" },
                { .before.agent = ENCRYPTED, .error = "would drop an encryption key" },
                { .before.agent = ENCRYPTED,
                  .after = { .agent = ENCRYPTED,
                             .cluster = API_FLAG("etcd-servers-overrides", "/secrets#https://other:2379") },
                  .error = "cannot verify their encryption" },
                { .after = { .agent = ROTATING, .cluster = SIGNING_KEY },
                  .before.cluster = SIGNING_KEY,
                  .error = "the files with which CSRs are signed" },
                { .after.agent = ROTATING, .error = "this master has another cluster CA" },
                { .before.cluster = API_FLAG("client-ca-file", "/etc/kubernetes/pki/own.crt"),
                  .after = { .agent = ROTATING,
                             .cluster = API_FLAG("client-ca-file", "/etc/kubernetes/pki/own.crt") },
                  .error = "replaces only /etc/kubernetes/pki/ca.crt" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                const char *error = refusal(cases[i].before, cases[i].after);

                if (cases[i].error)
                        assert_contains(error, cases[i].error);
                else
                        assert_string_equal(error, "");
        }
}

static void test_a_patch_cannot_replace_the_encryption_keys(void **state) {
        const struct settings encrypted = { .agent = ENCRYPTED };
        CLEANUP(jread_decref) json_t *generation = generation_of(1, encrypted), *findings = json_array();
        CLEANUP(config_freep) struct config *own = parse(encrypted);
        const struct transition t = {
                .own = own, .from = generation, .to = generation, .findings = findings
        };
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        char text[SETTINGS_SIZE];

        (void)state;
        install(own);
        assert_true(plan_keep(plan, settings_text(encrypted, text), &plan->config[PLAN_NEW]));
        plan_part_add(plan, PLAN_APISERVER)->files[0].text[PLAN_NEW] =
                "{kind: Pod, spec: {containers: [{command: [kube-apiserver, "
                "--encryption-provider-config=/own]}]}}";
        encryption_feature.check_plan(&t, generation, plan);
        assert_contains(finding_first_error(findings) ?: "", "but triarch encrypts the Secrets");
}

static void test_a_master_with_a_restored_disk(void **state) {
        const struct settings old = { .cluster = "kubernetesVersion: v1.33.4" };
        const struct settings flag = {
                .cluster = "kubernetesVersion: v1.33.4\nscheduler: {extraArgs: [{name: v, value: '3'}]}"
        };
        CLEANUP(config_freep) struct config *own = parse(old);
        CLEANUP(jread_decref) json_t *same = NULL, *changed = NULL, *upgraded = NULL;
        struct error e;

        (void)state;
        private_machine_put(TRIARCH_CONFIG_FILE, "");
        same = generation_of(2, old);
        changed = generation_of(2, flag);
        upgraded = generation_of(2, (struct settings){ .cluster = "kubernetesVersion: v1.34.0" });
        assert_int_equal(behind_refuse(own, same, false, &e), 0);
        assert_true(behind_refuse(own, changed, false, &e) < 0);
        assert_int_equal(behind_refuse(own, changed, true, &e), 0);
        assert_true(behind_refuse(own, upgraded, true, &e) < 0);
        assert_contains(e.message, "replace this master");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_changes),
                cmocka_unit_test(test_a_patch_cannot_replace_the_encryption_keys),
                cmocka_unit_test(test_a_master_with_a_restored_disk),
        };

        if (access("/sbin/ip", X_OK) < 0 || !private_machine_enter())
                return 77;
        return cmocka_run_group_tests(tests, add_interface, NULL);
}
