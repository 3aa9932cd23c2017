/* A step that must not act, because the other masters may have failed since its health probe, and one that
 * cannot. */
#include "agent/base/common/paths.h"
#include "agent/lifecycle/maintenance/facts.h"
#include "agent/lifecycle/rollout/apply/pace.h"
#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/lifecycle/rollout/apply/step_priv.h"
#include "tests/unit/private_master.h"
#include <errno.h>

#define ETCD      KUBE_MANIFESTS_DIR "/etcd.yaml"
#define SCHEDULER KUBE_MANIFESTS_DIR "/kube-scheduler.yaml"

static const struct config config = { .cri_socket = (char[]){ "unix:///run/absent.sock" },
                                      .node_name = (char[]){ "n1" },
                                      .cert_dir = (char[]){ "/etc/kubernetes/pki" },
                                      .witness = true };

static void add_file(struct plan *plan, enum plan_part p, const char *path, enum plan_direction now) {
        struct plan_work *work = plan_part_add(plan, p);

        work->files[work->n_files++] =
                (struct plan_file){ .path = path, .mode = 0600, .text = { "old", "new" } };
        private_machine_put(path, work->files[0].text[now]);
}

static struct lock_journal journal_of(enum plan_part p, enum lock_phase phase) {
        return (struct lock_journal){ .id = 7,
                                      .phase = phase,
                                      .due = { .step = LOCK_STEP_ROLLOUT, .type = &step_types[p] } };
}

static enum lock_result act(struct plan *plan, enum plan_part p, uint64_t until_us) {
        const struct lock_journal journal = journal_of(p, LOCK_BEGUN);
        struct error e;

        return step_act(&config, plan, &(struct step){ .parts = PACE_PART(p), .way = PLAN_NEW }, &journal,
                        until_us, &e);
}

static void test_a_step_needs_a_valid_probe(void **state) {
        CLEANUP(plan_freep) struct plan *plan = plan_new();

        (void)state;
        add_file(plan, PLAN_SCHEDULER, SCHEDULER, PLAN_OLD);
        assert_int_equal(act(plan, PLAN_SCHEDULER, facts_now_us()), LOCK_ERROR);
        assert_true(plan_is_at(plan, PLAN_SCHEDULER, PLAN_OLD));

        /* etcd stops only after the API server. */
        add_file(plan, PLAN_ETCD, ETCD, PLAN_OLD);
        assert_int_equal(act(plan, PLAN_ETCD, facts_now_us() + 1000000), LOCK_ERROR);
        assert_true(plan_is_at(plan, PLAN_ETCD, PLAN_OLD));
        assert_int_equal(act(plan, PLAN_ETCD, UINT64_MAX), LOCK_OK);
        assert_true(plan_is_at(plan, PLAN_ETCD, PLAN_NEW));
}

static void test_a_rollback_needs_a_valid_probe(void **state) {
        const struct lock_journal journal = journal_of(PLAN_ETCD, LOCK_ROLLING_BACK);
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct error e;

        (void)state;
        add_file(plan, PLAN_ETCD, ETCD, PLAN_NEW);
        assert_int_equal(step_store(&(struct step){ .lock_id = 7, .way = PLAN_NEW }, &e), 0);
        assert_int_equal(step_roll_back(&config, plan, &journal, facts_now_us(), &e), LOCK_ERROR);
        assert_true(plan_is_at(plan, PLAN_ETCD, PLAN_NEW));
}

static void test_etcd_keeps_running_if_the_other_pods_were_slow_to_stop(void **state) {
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct error e;

        (void)state;
        add_file(plan, PLAN_ETCD, ETCD, PLAN_OLD);
        add_file(plan, PLAN_SCHEDULER, SCHEDULER, PLAN_OLD);
        assert_int_equal(pod_restart(&config, plan, PACE_PODS, PLAN_NEW, facts_now_us(), &e), -EAGAIN);
        assert_true(plan_is_at(plan, PLAN_ETCD, PLAN_OLD));
        assert_return_code(access(SCHEDULER, F_OK), errno);
}

static void test_a_file_that_cannot_be_written_fails_the_step(void **state) {
        const struct lock_journal journal = journal_of(PLAN_CREDENTIALS, LOCK_VERIFYING);
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct lock_step_state result = { 0 };
        char text[SETTINGS_SIZE];

        (void)state;
        plan->config[PLAN_OLD] = plan->config[PLAN_NEW] = settings_text((struct settings){ 0 }, text);
        add_file(plan, PLAN_CREDENTIALS, "/etc/file", PLAN_OLD);
        plan->parts[PLAN_CREDENTIALS].files[0].path = "/etc/file/below";
        assert_int_equal(act(plan, PLAN_CREDENTIALS, UINT64_MAX), LOCK_OK);
        step_verify(&config, &(struct etcd_client){ 0 }, plan, &journal, &(struct step_watch){ 0 },
                    &(struct lock_facts){ .healthy = true }, &result);
        assert_int_equal(result.check, LOCK_CHECK_FAILED);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_step_needs_a_valid_probe),
                cmocka_unit_test(test_a_rollback_needs_a_valid_probe),
                cmocka_unit_test(test_etcd_keeps_running_if_the_other_pods_were_slow_to_stop),
                cmocka_unit_test(test_a_file_that_cannot_be_written_fails_the_step),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
