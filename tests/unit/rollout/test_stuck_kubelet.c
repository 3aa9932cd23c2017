/* A kubelet that ignores the removal of a manifest. tests/lab/test_what_runs.sh has a real one. */
#include "agent/base/clients/unit.h"
#include "agent/base/common/monotonic.h"
#include "agent/base/common/paths.h"
#include "agent/lifecycle/rollout/apply/pod_restart.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_pods.h"
#include "tests/unit/private_machine.h"
#include "tests/unit/unit_states.h"
#include "tests/unit/virtual_clock.h"

#define APISERVER KUBE_MANIFESTS_DIR "/kube-apiserver.yaml"
#define MANIFEST(flag)                                                                                       \
        "{kind: Pod, spec: {containers: [{name: kube-apiserver, command: [kube-apiserver, " flag "]}]}}"

enum { NEVER = 9999, ETCD = 0, API, SCHEDULER, PODS };

struct machine {
        unsigned exit_s[PODS]; /* when each container exits unless it is stopped */
        unsigned sandbox_s;    /* when the kubelet stops the sandboxes */
        bool kubelet_stopped, runtime_fails;
        int64_t began_us;
};
static struct machine machine;

static bool has_come(unsigned s) {
        return monotonic_us() - machine.began_us >= s * INT64_C(1000000);
}

static size_t index_of(const char *name) {
        return !strcmp(name, "etcd") ? ETCD : !strcmp(name, "kube-apiserver") ? API : SCHEDULER;
}

/* ---- replacements of cri_container.c and cri_pods.c ---- */

int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e) {
        (void)c, (void)node, (void)e;
        snprintf(ret->id, sizeof ret->id, "%s", name);
        return !has_come(machine.exit_s[index_of(name)]);
}

int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e) {
        (void)c, (void)grace_s, (void)e;
        machine.exit_s[index_of(id)] = 0;
        return 0;
}

int cri_pod_has_sandbox(struct cri *c, const char *name, const char *node, struct error *e) {
        (void)c, (void)name, (void)node, (void)e;
        return machine.runtime_fails ? -EIO : !has_come(machine.sandbox_s);
}

/* ---- the tests ---- */

/* Replaces the pods in `parts`, whose manifests have the text `old`. Returns the restarts of the kubelet. */
static unsigned restart_pods(void *dir, unsigned parts, const char *old) {
        static const char *const paths[PLAN_PARTS] = { [PLAN_ETCD] = KUBE_MANIFESTS_DIR "/etcd.yaml",
                                                       [PLAN_APISERVER] = APISERVER,
                                                       [PLAN_SCHEDULER] =
                                                               KUBE_MANIFESTS_DIR "/kube-scheduler.yaml" };
        const struct config config = { .cri_socket = (char[]){ "unix:///run/absent.sock" },
                                       .node_name = (char[]){ "n1" },
                                       .cert_dir = (char[]){ "/etc/kubernetes/pki" },
                                       .witness = true };
        CLEANUP(plan_freep) struct plan *plan = plan_new();
        struct unit_status units[] = {
                { UNIT_KUBELET, machine.kubelet_stopped ? "inactive" : "active", .restarts = 0 }, { 0 }
        };
        const pid_t systemd = unit_states_start(dir, units);
        CLEANUP(unit_bus_freep) struct unit_bus *bus = NULL;
        unsigned restarts;
        struct error e;

        machine.began_us = monotonic_us();
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++) {
                struct plan_work *work;

                if (!(parts & PACE_PART(p)))
                        continue;
                work = plan_part_add(plan, p);
                work->files[work->n_files++] = (struct plan_file){ .path = paths[p],
                                                                   .mode = 0600,
                                                                   .text = { old, MANIFEST("--v=2") } };
                private_machine_put(paths[p], old);
        }
        assert_int_equal(pod_restart(&config, plan, parts, PLAN_NEW, UINT64_MAX, &e), 0);
        for (enum plan_part p = PLAN_ETCD; p <= PLAN_SCHEDULER; p++)
                assert_true(!(parts & PACE_PART(p)) || plan_is_at(plan, p, PLAN_NEW));
        assert_int_equal(unit_bus_open(&bus, &e), 0);
        assert_int_equal(unit_failures(bus, UNIT_KUBELET, &restarts, &e), 0);
        unit_states_stop(systemd);
        return restarts;
}

static void test_only_a_kubelet_that_keeps_a_stopped_pod_is_restarted(void **state) {
        static const struct {
                const char *what;
                enum plan_part part;
                struct machine machine;
                unsigned restarts;
        } rows[] = {
                { "a stuck kubelet", PLAN_APISERVER, { { NEVER, NEVER, NEVER }, .sandbox_s = NEVER }, 1 },
                { "a slow kubelet", PLAN_APISERVER, { { NEVER, NEVER, NEVER }, .sandbox_s = 9 }, 0 },
                { "a stopped kubelet", PLAN_APISERVER, { .sandbox_s = NEVER, .kubelet_stopped = true }, 0 },
                { "a failing runtime", PLAN_APISERVER, { .sandbox_s = NEVER, .runtime_fails = true }, 0 },
                { "etcd has crashed", PLAN_ETCD, { { 0 }, .sandbox_s = NEVER }, 1 },
                { "etcd crashes again", PLAN_ETCD, { { 1 }, .sandbox_s = NEVER }, 1 },
                { "etcd stops slowly", PLAN_ETCD, { { 30 }, .sandbox_s = 30 }, 0 },
                { "the kubelet needs no scheduler", PLAN_SCHEDULER, { .sandbox_s = NEVER }, 0 },
        };

        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                machine = rows[i].machine;
                if (restart_pods(*state, PACE_PART(rows[i].part), MANIFEST("--v=1")) != rows[i].restarts)
                        fail_msg("%s: expected %u restarts", rows[i].what, rows[i].restarts);
        }
}

static void test_the_old_containers_of_the_step_stop_after_the_restart(void **state) {
        machine = (struct machine){ { NEVER, NEVER, NEVER }, .sandbox_s = NEVER };
        assert_int_equal(restart_pods(*state, PACE_PART(PLAN_APISERVER) | PACE_PART(PLAN_SCHEDULER),
                                      MANIFEST("--v=1")),
                         1);
        assert_int_equal(machine.exit_s[SCHEDULER], 0);
        assert_int_equal(machine.exit_s[ETCD], NEVER);
}

static void test_a_slow_shutdown_is_kept_unless_the_server_has_crashed(void **state) {
        machine = (struct machine){ { NEVER, NEVER, NEVER }, .sandbox_s = NEVER };
        assert_int_equal(
                restart_pods(*state, PACE_PART(PLAN_APISERVER), MANIFEST("--shutdown-delay-duration=9s")), 0);
        assert_int_equal(machine.exit_s[API], NEVER);
        machine.exit_s[API] = 0;
        assert_int_equal(
                restart_pods(*state, PACE_PART(PLAN_APISERVER), MANIFEST("--shutdown-delay-duration=9s")), 1);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                tmp_test(test_only_a_kubelet_that_keeps_a_stopped_pod_is_restarted),
                tmp_test(test_the_old_containers_of_the_step_stop_after_the_restart),
                tmp_test(test_a_slow_shutdown_is_kept_unless_the_server_has_crashed),
        };

        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
