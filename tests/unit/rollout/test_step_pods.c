/* The verification of a step whose pod does not start or does not become ready. tests/net/test_container.sh
 * has a real runtime. */
#include "agent/base/common/paths.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "agent/machine/runtime/cri_compare.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/pod_reason.h"
#include "tests/unit/private_machine.h"
#include <errno.h>
#include <utime.h>

#define MANIFEST KUBE_MANIFESTS_DIR "/kube-scheduler.yaml"

enum { DELAY_S = 600, LONG_S = 2 * DELAY_S };

static char manifest[] = "{kind: Pod, spec: {containers: [{name: kube-scheduler, command: [kube-scheduler],\n"
                         "  readinessProbe: {initialDelaySeconds: 600, exec: {command: [probe]}}}]}}\n";

struct machine {
        bool running;
        enum pod_reason reason; /* in the kubelet's log */
        int probe;              /* its exit status, or the runtime's error */
        bool api_down, rollback, booted;
};
static struct machine machine;

/* ---- replacements of cri_container.c, cri_compare.c and pod_reason.c ---- */

int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e) {
        return cri_container_find_in(c, name, name, node, ret, e);
}

int cri_container_find_in(struct cri *c, const char *pod, const char *name, const char *node,
                          struct cri_container *ret, struct error *e) {
        (void)c, (void)pod, (void)name, (void)node, (void)e;
        *ret = (struct cri_container){ .id = "c1", .started_us = INT64_MAX };
        return machine.running;
}

int cri_container_exited(struct cri *c, const char *name, const char *node, struct cri_exited *ret,
                         struct error *e) {
        (void)c, (void)name, (void)node, (void)ret, (void)e;
        return 0;
}

int cri_container_exec(struct cri *c, const char *id, const char *const *argv, unsigned timeout_s,
                       int32_t *ret_status, struct error *e) {
        (void)c, (void)id, (void)argv, (void)timeout_s;
        *ret_status = machine.probe;
        return machine.probe < 0 ? error_errno(e, machine.probe, NULL, "probe") : 0;
}

int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e) {
        (void)c, (void)grace_s;
        return error_errno(e, -ENOSYS, id, "failed to stop");
}

int cri_compare(struct cri *c, const char *id, const struct static_pod *pod, const char *name,
                char ret[CRI_DIFFERENCE_SIZE], struct error *e) {
        (void)c, (void)id, (void)pod, (void)name, (void)e;
        *ret = '\0';
        return 0;
}

enum pod_reason pod_reason_find(const char *name, time_t since, char out[LOG_TAIL_SIZE]) {
        (void)name, (void)since;
        snprintf(out, LOG_TAIL_SIZE, "its reason");
        return machine.reason;
}

bool pod_reason_explain(const char *name, time_t since, char out[POD_CAUSE_SIZE]) {
        return pod_reason_find(name, since, out) >= POD_REASON_CRASH;
}

/* ---- the tests ---- */

static enum lock_check verify(struct step_watch *watch) {
        const struct lock_journal journal = { .id = 7,
                                              .phase = machine.rollback ? LOCK_ROLLING_BACK : LOCK_VERIFYING,
                                              .due = { .step = LOCK_STEP_ROLLOUT,
                                                       .type = &step_types[PLAN_SCHEDULER] } };
        struct lock_facts facts = { .read = LOCK_RECORD_READ,
                                    .healthy = !machine.api_down,
                                    .n_masters = 1,
                                    .masters = { { .self = true, .answers = !machine.api_down } } };
        const struct config config = { .cri_socket = (char[]){ "/run/absent.sock" },
                                       .node_name = (char[]){ "n1" } };
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct plan_work *work = plan_part_add(plan, PLAN_SCHEDULER);
        struct lock_step_state state = { 0 };

        *facts.boot = machine.booted ? 'b' : '\0';
        work->files[work->n_files++] = (struct plan_file){ .path = MANIFEST, .text = { "other", "other" } };
        work->files[0].text[machine.rollback ? PLAN_OLD : PLAN_NEW] = manifest;
        step_verify(&config, &(struct etcd_client){ 0 }, plan, &journal, watch, &facts, &state);
        return state.check;
}

/* Verifies a step twice, as if the machine had stayed in this state for `lasts_s` in between. */
static void expect(struct machine m, unsigned lasts_s, enum lock_check wanted, const char *words) {
        const time_t written = time(NULL) - lasts_s;
        struct step step = { .lock_id = 7, .way = PLAN_NEW };
        struct step_watch watch = { 0 };
        enum lock_check check;

        machine = m;
        private_machine_put(MANIFEST, manifest);
        assert_int_equal(step_store(&step, NULL), 0);
        assert_int_not_equal(verify(&watch), LOCK_CHECK_FAILED);

        assert_return_code(utime(MANIFEST, &(struct utimbuf){ written, written }), errno);
        if (watch.pods[PLAN_SCHEDULER].failing_us)
                watch.pods[PLAN_SCHEDULER].failing_us -= lasts_s * UINT64_C(1000000);
        check = verify(&watch);
        step_load(&step);
        assert_contains(check == LOCK_CHECK_FAILED ? step.why : watch.missing.message, words);
        assert_int_equal(check, wanted);
}

static void test_a_pod_that_the_kubelet_cannot_start_fails(void **state) {
        (void)state;
        expect((struct machine){ .reason = POD_REASON_PERMANENT }, LONG_S, LOCK_CHECK_FAILED,
               "the kubelet cannot start kube-scheduler: its reason");
}

static void test_a_pod_that_may_still_start_is_awaited(void **state) {
        static const struct machine cases[] = {
                { .reason = POD_REASON_ERROR },
                { .reason = POD_REASON_PERMANENT, .rollback = true },
                { .reason = POD_REASON_PERMANENT, .booted = true },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i], LONG_S, LOCK_CHECK_PENDING, "to restart: its reason");
}

static void test_a_pod_whose_probe_keeps_failing_fails(void **state) {
        (void)state;
        expect((struct machine){ .running = true }, LONG_S, LOCK_CHECK_PASSED, "");
        expect((struct machine){ .running = true, .probe = 1 }, LONG_S, LOCK_CHECK_FAILED,
               "kube-scheduler does not become ready: the kubelet's readinessProbe exits with status 1");
        expect((struct machine){ .running = true, .probe = -ENOEXEC }, LONG_S, LOCK_CHECK_FAILED,
               "kube-scheduler does not become ready: the kubelet's readinessProbe fails");
}

static void test_a_pod_that_may_still_become_ready_is_awaited(void **state) {
        static const struct machine cases[] = {
                { .running = true, .probe = -ETIMEDOUT },
                { .running = true, .probe = -ENOEXEC, .api_down = true },
                { .running = true, .probe = 1, .api_down = true },
        };

        (void)state;
        expect((struct machine){ .running = true, .probe = 1 }, DELAY_S / 2, LOCK_CHECK_PENDING,
               "to become ready");
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i], LONG_S, LOCK_CHECK_PENDING, "to become ready");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_pod_that_the_kubelet_cannot_start_fails),
                cmocka_unit_test(test_a_pod_that_may_still_start_is_awaited),
                cmocka_unit_test(test_a_pod_whose_probe_keeps_failing_fails),
                cmocka_unit_test(test_a_pod_that_may_still_become_ready_is_awaited),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
