/* The requests of a node that shuts down, when the API refuses some of them. */
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/halt/api.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/private_master.h"

static struct kube_script script;
static struct halt_pods pods;

/* Gives the kubelet the credentials of the script's client. */
static struct halt_api begin(void *root) {
        char path[PATH_MAX];

        script_begin(&script, root);
        assert_int_equal(file_mkdir_p(KUBE_DIR, 0755), 0);
        (void)unlink(KUBE_KUBELET_CONF);
        assert_return_code(symlink(tmp_path(root, KUBE_DIR "/admin.conf", path), KUBE_KUBELET_CONF), errno);
        return (struct halt_api){ "n1", { script.server.url, script.server.url } };
}

static void announce(void *root) {
        const struct halt_api api = begin(root);
        const struct waiting limit = wait_begin(0, 0);

        pods.n = 0;
        halt_announce(&api, &limit, &pods);
        script_end(&script);
}

static void add_node(const char *boot) {
        script_add_json(&script, "{'status': {'nodeInfo': {'bootID': '%s'}}}", boot);
}

static void test_a_clone_announces_nothing(void **state) {
        server_make_pki(*state);
        add_node("of the original");
        announce(*state);
        script_assert_methods(&script, "GET");
}

static void test_the_pods_are_listed_although_a_webhook_refuses_the_announcement(void **state) {
        char boot[BOOT_ID_SIZE];

        server_make_pki(*state);
        assert_int_equal(boot_id(boot), 0);
        add_node(boot);
        script_add_json(&script, "{}");
        script_add(&script, SCRIPT_REFUSAL);
        script_add_list(&script, "{'metadata': {'uid': 'a'}}");
        add_node("other"); /* ends the retries */
        announce(*state);
        assert_int_equal(pods.n, 1);
}

static void test_a_job_is_rerun_through_the_second_server(void **state) {
        const struct cri_running job = { .namespace = (char *)"a",
                                         .pod = (char *)"backup",
                                         .pod_uid = (char *)"1" };
        struct halt_api api;

        server_make_pki(*state);
        script_add_json(&script, "{}");
        script_add_json(&script, "{}");
        api = begin(*state);
        api.servers[0] = "https://127.0.0.1:1";
        halt_rerun_job(&api, &job);
        script_end(&script);
        script_assert_methods(&script, "GET DELETE");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_clone_announces_nothing),
                tmp_test(test_the_pods_are_listed_although_a_webhook_refuses_the_announcement),
                tmp_test(test_a_job_is_rerun_through_the_second_server),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, add_interface, NULL) : 77;
}
