/* The rules for a Job's pod on a node that shuts down. net/jobs compares their effect with `kubectl drain`.
 */
#include "agent/base/common/jread.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/node/halt/job_rules.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define OWNED   "'ownerReferences': [{'kind': 'Job', 'controller': true}]"
#define TRACKED OWNED ", 'finalizers': ['batch.kubernetes.io/job-tracking']"
#define DELETED ", 'deletionTimestamp': 'now'"

/* Parses JSON that is written with single quotes. */
static PRINTF_LIKE(1, 2) json_t *parse(const char *format, ...) {
        char text[1024];
        json_t *object;
        va_list ap;

        va_start(ap, format);
        vsnprintf(text, sizeof text, format, ap);
        va_end(ap);
        for (char *quote; (quote = strchr(text, '\''));)
                *quote = '"';
        assert_non_null(object = json_loads(text, 0, NULL));
        return object;
}

static enum halt_job_state state_of(const char *metadata, const char *rest, const struct halt_job_watch *w) {
        CLEANUP(jread_decref) json_t *pod = parse("{'metadata': {%s} %s}", metadata, rest);

        return halt_job_state_of(pod, w);
}

static void test_the_state_of_a_pod(void **state) {
        static const struct {
                const char *metadata, *rest;
                enum halt_job_state state;
        } rows[] = {
                { "", "", HALT_JOB_NONE },
                { TRACKED, ", 'status': {'phase': 'Succeeded'}", HALT_JOB_NONE },
                { TRACKED, "", HALT_JOB_RUNNING },
                { TRACKED, ", 'spec': {'hostPID': true}", HALT_JOB_HOST_PID },
                { TRACKED DELETED, "", HALT_JOB_UNSEEN },
                { OWNED DELETED ", 'finalizers': ['other']", "", HALT_JOB_COUNTED },
                { TRACKED DELETED ", 'annotations': {'" HALT_JOB_PER_INDEX "': '0'}", "",
                  HALT_JOB_PER_INDEX_STATUS },
        };
        const struct halt_job_watch nothing = { 0 };

        (void)state;
        assert_int_equal(halt_job_state_of(NULL, &nothing), HALT_JOB_NONE);
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++)
                assert_int_equal(state_of(rows[i].metadata, rows[i].rest, &nothing), rows[i].state);
}

static bool trusts_after(struct halt_job_watch *w, int acquired_s, int renewed_s) {
        CLEANUP(jread_decref) json_t *lease = NULL;

        lease = parse(
                "{'spec': {'acquireTime': '2027-01-01T00:00:%02dZ', 'renewTime': '2027-01-01T00:00:%02dZ'}}",
                acquired_s, renewed_s);
        halt_job_note_lease(w, lease);
        return state_of(TRACKED DELETED, "", w) == HALT_JOB_BY_STATUS;
}

static void test_only_a_working_controller_lets_the_exit_status_count(void **state) {
        struct halt_job_watch w = { .seconds = 100 };

        (void)state;
        for (int i = 0; i < 5; i++)
                assert_false(trusts_after(&w, 0, 20));
        assert_false(trusts_after(&w, 0, 22));
        assert_true(trusts_after(&w, 0, 24));
        for (int renewed_s = 40; renewed_s < 50; renewed_s += 2) /* a new leader */
                assert_false(trusts_after(&w, 40, renewed_s));
        assert_true(trusts_after(&w, 40, 50));

        w = (struct halt_job_watch){ .lease_unreadable = true, .seconds = 17 };
        assert_int_equal(state_of(TRACKED DELETED, "", &w), HALT_JOB_UNSEEN);
        w.seconds = 18;
        assert_int_equal(state_of(TRACKED DELETED, "", &w), HALT_JOB_BY_STATUS);
}

static void test_the_final_phase_is_that_of_the_kubelet(void **state) {
        static const struct {
                const char *a, *b; /* their states in the API */
                const char *stopped;
                int status;
                const char *phase;
        } rows[] = {
                { "'running': {}", "'terminated': {'exitCode': 0}", "a", 0, "Succeeded" },
                { "'running': {}", "'terminated': {'exitCode': 0}", "a", 143, "Failed" },
                { "'running': {}", "'terminated': {'exitCode': 1}", "a", 0, "Failed" },
                { "'running': {}", "'running': {}", "a", 0, "unknown" },
                { "'waiting': {}", "'waiting': {}", "init", 0, "Failed" },
                { "'terminated': {}", "'terminated': {}", "init", 143, "Succeeded" }, /* a sidecar */
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                const struct halt_exit stopped = { rows[i].stopped, { .status = rows[i].status } };
                CLEANUP(jread_decref) json_t *pod = NULL;

                pod = parse("{'status': {'initContainerStatuses': [{'name': 'init'}], 'containerStatuses': "
                            "[{'name': 'a', 'state': {%s}}, {'name': 'b', 'state': {%s}}]}}",
                            rows[i].a, rows[i].b);
                assert_int_equal(halt_job_note_exit(pod, &stopped), 0);
                assert_string_equal(halt_job_final_phase(pod) ?: "unknown", rows[i].phase);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_state_of_a_pod),
                cmocka_unit_test(test_only_a_working_controller_lets_the_exit_status_count),
                cmocka_unit_test(test_the_final_phase_is_that_of_the_kubelet),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
