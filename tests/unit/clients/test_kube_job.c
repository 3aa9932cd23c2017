/* The interruption of a Job's pod, when the pod has just finished or a request fails. */
#include "agent/base/clients/kube_job.h"
#include "tests/unit/kube_script.h"
#include "tests/unit/tree_file.h"

#define RESTORED "\"finalizers\":[\"" KUBE_JOB_FINALIZER "\"]"

static struct kube_script script;

static void add_pod(const char *phase) {
        script_add_json(&script,
                        "{'metadata': {'finalizers': ['" KUBE_JOB_FINALIZER "']}, 'status': {'phase': '%s'}}",
                        phase);
}

/* Adds a reply for each character: '+' succeeds, and '-' fails. Then interrupts the pod. */
static int interrupt(void *root, enum kube_job_removal how, const char *replies) {
        const struct kube_ref pod = { "v1", "Pod", "a", "backup" };
        struct error e;
        int r;

        for (; *replies; replies++)
                script_add(&script, *replies == '+' ? SCRIPT_HEAD("200 OK") "{}" : SCRIPT_REFUSAL);
        r = kube_job_interrupt(script_begin(&script, root), &pod, "uid", how, &e);
        script_end(&script);
        return r;
}

static void test_a_running_pod_is_released_first(void **state) {
        server_make_pki(*state);
        add_pod("Running");
        assert_int_equal(interrupt(*state, KUBE_JOB_DELETE, "+++"), 0);
        script_assert_methods(&script, "GET PATCH DELETE");
}

static void test_a_finished_pod_counts(void **state) {
        static const char *const phases[] = { "Succeeded", "Failed" };

        server_make_pki(*state);
        for (size_t i = 0; i < ARRAY_SIZE(phases); i++) {
                add_pod(phases[i]);
                assert_int_equal(interrupt(*state, KUBE_JOB_DELETE, "++"), 0);
                script_assert_methods(&script, "GET DELETE");
        }
}

static void test_a_pod_that_stays_counts_again(void **state) {
        server_make_pki(*state);
        add_pod("Running");
        assert_true(interrupt(*state, KUBE_JOB_DELETE, "+-+") < 0);
        script_assert_methods(&script, "GET PATCH DELETE PATCH");
        assert_contains(script.server.asked, RESTORED);
}

static void test_a_blocked_release_keeps_only_a_stopped_pod(void **state) {
        server_make_pki(*state);
        add_pod("Running");
        assert_int_equal(interrupt(*state, KUBE_JOB_DELETE, "--+"), 0);
        script_assert_methods(&script, "GET PATCH PATCH DELETE");

        add_pod("Running");
        assert_true(interrupt(*state, KUBE_JOB_DELETE_STOPPED, "--+") < 0);
        script_assert_methods(&script, "GET PATCH PATCH");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_a_running_pod_is_released_first),
                tmp_test(test_a_finished_pod_counts),
                tmp_test(test_a_pod_that_stays_counts_again),
                tmp_test(test_a_blocked_release_keeps_only_a_stopped_pod),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
