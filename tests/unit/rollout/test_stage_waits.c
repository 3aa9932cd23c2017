/* What keeps a master from its next step in an upgrade of etcd. The master has no keys, so each snapshot
 * fails. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/rollout/apply/stage.h"
#include "tests/unit/private_machine.h"
#include "tests/unit/reporting_agent.h"
#include "tests/unit/unit_states.h"

static const char configuration[] = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n"
                                    "controlPlaneEndpoint: 192.0.2.1:6443\n---\n"
                                    "apiVersion: kubeadm.k8s.io/v1beta4\nkind: InitConfiguration\n"
                                    "nodeRegistration: {name: n1}\n"
                                    "localAPIEndpoint: {advertiseAddress: 192.0.2.1}\n";

struct upgrade {
        struct config *config;
        struct record record;
        struct plan *plan;
        struct lock_facts facts;
        json_t *listed;
        struct stage_memory memory;
        struct error why;
};

static void upgrade_done(struct upgrade *u) {
        config_free(u->config);
        record_done(&u->record);
        plan_free(u->plan);
        json_decref(u->listed);
}

static void store_plan(struct upgrade *u, bool etcd_minor) {
        struct plan_work *etcd = plan_part_add(u->plan = plan_new(), PLAN_ETCD);

        etcd->files[etcd->n_files++] =
                (struct plan_file){ .path = KUBE_ETCD_MANIFEST, .mode = 0600, .text = { "old", "new" } };
        u->plan->id = u->record.id;
        u->plan->generation = generation_number(record_desired(&u->record));
        u->plan->config[PLAN_OLD] = u->plan->config[PLAN_NEW] = configuration;
        u->plan->upgrade = true;
        u->plan->etcd_minor = etcd_minor;
        assert_int_equal(plan_store(u->plan, &u->why), 0);
        private_machine_put(KUBE_ETCD_MANIFEST, "old");
}

/* Begins on the only master, which the record already names as changed. */
static void upgrade_begin(struct upgrade *u, enum record_stage stage, bool etcd_minor) {
        struct record *rec = &u->record;
        json_t *next;

        assert_int_equal(config_parse(configuration, strlen(configuration), "", NULL, &u->config, &u->why),
                         0);
        assert_int_equal(record_assume(rec, u->config, &u->why), 0);
        assert_int_equal(generation_new(2, u->config, NULL, &next, &u->why), 0);
        json_decref(rec->route);
        rec->route = json_pack("[o]", next);
        rec->kind = RECORD_UPGRADE;
        progress_begin(rec, 1);
        rec->stage = stage;
        u->listed = json_pack("[s]", "n1");
        if (stage == RECORD_MASTERS)
                progress_touch(rec, "n1");
        store_plan(u, etcd_minor);
}

static enum stage_result next(struct upgrade *u) {
        static const struct etcd_client absent = { "http://127.0.0.1:2379", "", "", "", .timeout_ms = 1000 };
        struct stage x = { .config = u->config,
                           .etcd = &absent,
                           .record = &u->record,
                           .listed = u->listed,
                           .plan = &u->plan,
                           .memory = &u->memory,
                           .facts = &u->facts,
                           .vacate = &(struct vacate){ .config = u->config, .etcd = absent } };
        const enum stage_result result = stage_next(&x);

        u->why = x.why;
        return result;
}

static void test_no_upgrade_begins_without_a_snapshot(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        (void)state;
        upgrade_begin(&u, RECORD_SNAPSHOT, false);
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.file, "ca.crt");
        assert_int_equal(u.record.stage, RECORD_SNAPSHOT);
}

static void test_the_point_of_no_return_needs_consent_and_a_snapshot(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        (void)state;
        upgrade_begin(&u, RECORD_MASTERS, true);
        u.record.options.hold = true;
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_true(stage_is_held(&u.record, u.why.message));
        u.record.options.hold = false;
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.file, "ca.crt");
        assert_false(u.record.passed);
}

static void test_a_manual_change_is_not_overwritten(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        (void)state;
        upgrade_begin(&u, RECORD_MASTERS, false);
        private_machine_put(KUBE_ETCD_MANIFEST, "edited");
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.message, "changed externally");
        u.record.options.overwrite = true;
        assert_int_equal(next(&u), STAGE_STEP);
}

/* A plan stays on the disk after its rollout, and after a recovery has dropped that rollout. */
static void test_the_plan_of_another_rollout_is_not_resumed(void **state) {
        (void)state;
        for (int64_t other = 0; other < 2; other++) {
                CLEANUP(upgrade_done) struct upgrade u = { 0 };

                upgrade_begin(&u, RECORD_MASTERS, false);
                u.record.id += other;
                assert_int_equal(next(&u) == STAGE_STEP, !other);
        }
}

static void test_a_rollback_names_the_file_that_it_skips(void **state) {
        static const char *const texts[] = { "old", "edited" };

        (void)state;
        for (size_t edited = 0; edited < ARRAY_SIZE(texts); edited++) {
                CLEANUP(upgrade_done) struct upgrade u = { 0 };

                upgrade_begin(&u, RECORD_MASTERS, false);
                private_machine_put(KUBE_ETCD_MANIFEST, texts[edited]);
                u.record.back = true;
                assert_int_not_equal(next(&u), STAGE_STEP);
                assert_int_equal(json_array_size(u.record.notes), edited);
                if (edited)
                        assert_contains(json_string_value(json_array_get(u.record.notes, 0)),
                                        "skipped etcd on n1, because " KUBE_ETCD_MANIFEST);
        }
}

static void test_a_pause_stops_the_rollout(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { .facts.paused = true };

        (void)state;
        upgrade_begin(&u, RECORD_MASTERS, false);
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.message, "paused");
}

/* A rollback includes only the masters that the record names. */
static void test_a_master_is_recorded_before_its_first_step(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        (void)state;
        upgrade_begin(&u, RECORD_MASTERS, false);
        json_array_clear(u.record.touched);
        assert_int_equal(next(&u), STAGE_RECORD);
        assert_true(names_have(u.record.touched, "n1"));
        assert_int_equal(next(&u), STAGE_STEP);
}

static void test_etcd_is_not_downgraded_if_its_cluster_may_have_the_new_version(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        (void)state;
        upgrade_begin(&u, RECORD_MASTERS, true);
        private_machine_put(KUBE_ETCD_MANIFEST, "new");
        u.record.back = true;
        assert_int_equal(next(&u), STAGE_STEP);

        u.plan->etcd_to = 6; /* no member answers */
        assert_int_equal(plan_store(u.plan, &u.why), 0);
        assert_int_equal(next(&u), STAGE_WAIT);
        u.record.passed = true;
        assert_int_not_equal(next(&u), STAGE_STEP);
}

static void test_no_pod_is_replaced_without_a_kubelet(void **state) {
        static const struct unit_status units[] = { { .name = UNIT_KUBELET, .state = "inactive" }, { 0 } };
        const pid_t systemd = unit_states_start(*state, units);
        CLEANUP(upgrade_done) struct upgrade u = { 0 };

        upgrade_begin(&u, RECORD_MASTERS, false);
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.message, "kubelet.service is stopped");
        unit_states_stop(systemd);
}

static void test_the_wait_for_a_wrong_clock_has_a_limit(void **state) {
        CLEANUP(upgrade_done) struct upgrade u = { 0 };
        char path[PATH_MAX];
        const pid_t agent =
                reporting_agent_start(tmp_path(*state, "agent", path), "{" REPORT_CLOCK_OFFSETS("-600") "}");

        upgrade_begin(&u, RECORD_MASTERS, false);
        free(u.config->socket_path);
        u.config->socket_path = strdup(path);
        assert_int_equal(next(&u), STAGE_WAIT);
        assert_contains(u.why.message, "the clock of n1 is 10 minutes ahead");
        assert_int_equal(next(&u), STAGE_WAIT);
        u.memory.clock_until_us = 1;
        assert_int_equal(next(&u), STAGE_STEP);

        u.memory.clock_until_us = 0;
        private_machine_put(KUBE_ETCD_MANIFEST, "new");
        u.record.back = true;
        assert_int_equal(next(&u), STAGE_STEP);
        reporting_agent_stop(agent);
}

/* The next stage would drop the key of Secrets that are not rewritten yet, or end the rollout. */
static void test_a_stage_that_needs_the_api_server_is_not_skipped(void **state) {
        static const enum record_stage stages[] = { RECORD_REWRITE, RECORD_PUBLISH };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(stages); i++) {
                CLEANUP(upgrade_done) struct upgrade u = { 0 };

                upgrade_begin(&u, stages[i], false);
                assert_int_equal(generation_set_rewrites(json_array_get(u.record.route, 0)), 0);
                progress_touch(&u.record, "n1");
                assert_int_equal(next(&u), STAGE_WAIT);
                assert_contains(u.why.file, "admin.conf");
                assert_int_equal(u.record.stage, stages[i]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_upgrade_begins_without_a_snapshot),
                cmocka_unit_test(test_the_point_of_no_return_needs_consent_and_a_snapshot),
                cmocka_unit_test(test_a_manual_change_is_not_overwritten),
                cmocka_unit_test(test_the_plan_of_another_rollout_is_not_resumed),
                cmocka_unit_test(test_a_rollback_names_the_file_that_it_skips),
                cmocka_unit_test(test_a_pause_stops_the_rollout),
                cmocka_unit_test(test_a_master_is_recorded_before_its_first_step),
                cmocka_unit_test(test_etcd_is_not_downgraded_if_its_cluster_may_have_the_new_version),
                tmp_test(test_no_pod_is_replaced_without_a_kubelet),
                tmp_test(test_the_wait_for_a_wrong_clock_has_a_limit),
                cmocka_unit_test(test_a_stage_that_needs_the_api_server_is_not_skipped),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
