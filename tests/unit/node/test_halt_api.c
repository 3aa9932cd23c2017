/* The requests of a node that shuts down, when the API refuses some of them. */
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/node/halt/job.h"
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

#define JOB_POD(metadata)                                                                                    \
        "{'metadata': {'uid': '1', 'ownerReferences': [{'kind': 'Job', 'controller': true}]" metadata "}}"

static bool interrupt(void *root, const char *first_server) {
        const struct cri_running x = { .namespace = (char *)"a",
                                       .pod = (char *)"backup",
                                       .pod_uid = (char *)"1" };
        const struct waiting limit = wait_begin(120000000, 0);
        struct halt_api api = begin(root);
        struct halt_job job = { .api = &api, .container = &x, .limit = &limit };
        struct error e;
        bool known;

        api.servers[0] = first_server ?: api.servers[0];
        known = halt_job_interrupt(&job, &e);
        script_end(&script);
        return known;
}

static void test_a_job_is_interrupted_through_the_second_server(void **state) {
        server_make_pki(*state);
        script_add_list(&script, JOB_POD(""));
        script_add_json(&script, "{}");
        script_add_json(&script, "{}");
        script_add_list(&script, JOB_POD(", 'deletionTimestamp': 'now'"));
        assert_true(interrupt(*state, "https://127.0.0.1:1"));
        script_assert_methods(&script, "GET PATCH DELETE GET");
}

static void test_another_pod_with_the_same_name_stays(void **state) {
        server_make_pki(*state);
        script_add_list(
                &script,
                "{'metadata': {'uid': '2', 'ownerReferences': [{'kind': 'Job', 'controller': true}]}}");
        assert_true(interrupt(*state, NULL));
        script_assert_methods(&script, "GET");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_clone_announces_nothing),
                tmp_test(test_the_pods_are_listed_although_a_webhook_refuses_the_announcement),
                tmp_test(test_a_job_is_interrupted_through_the_second_server),
                tmp_test(test_another_pod_with_the_same_name_stays),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, add_interface, NULL) : 77;
}
