/* The time limits of a node's shutdown, on a virtual clock, and how it stops the pod of a Job. lab/setup and
 * lab/reboot have a real runtime. */
#include "agent/base/common/paths.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/text.h"
#include "agent/lifecycle/node/halt/job.h"
#include "agent/lifecycle/node/halt/run.h"
#include "agent/lifecycle/node/halt/stop.h"
#include "agent/lifecycle/node/halt/volumes.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/machine/runtime/cri_pods.h"
#include "tests/unit/private_master.h"
#include "tests/unit/unit_states.h"
#include "tests/unit/virtual_clock.h"
#include <pthread.h>
#include <sys/mman.h>

#define PATIENCE_S 120 /* of real time */

/* The child processes share it. */
static struct world {
        struct waiting clock;
        char trace[1024];
        atomic_bool hangs; /* only then does time pass */
        pid_t hung[8];
        size_t n_hung;
        atomic_bool sidecar_stopped;
        atomic_bool job_exited;
        bool job_hangs;   /* its stop fails */
        bool job_unaware; /* the Job does not learn of the interruption */
        struct halt_pods pods;
} *world;

static void record(const char *task, unsigned grace_s) {
        text_append(world->trace, sizeof world->trace, "[%.0f] %s", wait_seconds(&world->clock), task);
        text_append(world->trace, sizeof world->trace, grace_s ? " within %u s\n" : "\n", grace_s);
}

static void hang(const char *task, unsigned grace_s) {
        record(task, grace_s);
        world->hung[world->n_hung++] = getpid();
        alarm(PATIENCE_S);
        world->hangs = true;
        pause();
}

static void stop_clock(void) {
        world->hangs = false;
}

/* ---- replacements of api.c, job.c, volumes.c, cri_running.c, cri_container.c and cri_pods.c ---- */

void halt_announce(const struct halt_api *api, const struct waiting *limit, struct halt_pods *ret) {
        (void)api, (void)limit, (void)ret;
        hang("announce", 0);
}

bool halt_job_interrupt(struct halt_job *j, struct error *e) {
        record("delete", 0);
        j->deleted = true;
        error_set(e, EXIT_FAILED, "no API");
        world->hangs = world->job_unaware;
        return !world->job_unaware;
}

void halt_job_report(struct halt_job *j, const struct halt_exit *exits, size_t n) {
        (void)j;
        for (size_t i = 0; i < n; i++)
                text_append(world->trace, sizeof world->trace, "report %s\n", exits[i].container);
}

bool cri_pod_is_static(const char *uid) {
        (void)uid;
        return false;
}

int cri_pods_stop(struct cri *c, unsigned grace_s, struct error *e) {
        (void)c, (void)grace_s;
        return error_errno(e, -ENOSYS, NULL, "failed to stop the pods");
}

int cri_container_result(struct cri *c, const char *id, struct cri_exited *ret, struct error *e) {
        (void)c, (void)id, (void)e;
        *ret = (struct cri_exited){ 0 };
        return world->job_exited;
}

void halt_release_volumes(void) {
        hang("release the volumes", 0);
}

static struct cri_running container(const char *name, const char *namespace, const char *uid,
                                    const char *grace_s) {
        return (struct cri_running){ .id = (char *)name,
                                     .name = (char *)name,
                                     .namespace = (char *)namespace,
                                     .pod = (char *)name,
                                     .pod_uid = (char *)uid,
                                     .grace = (char *)grace_s };
}

/* Lists one container for each stage, each with a grace period of an hour. */
int cri_running_list(struct cri *c, struct cri_running_list *ret, struct error *e) {
        static char *volume = (char *)"/var/lib/kubelet/pods/2/volumes/kubernetes.io~csi/pvc-1/mount";
        static struct cri_running v[5];

        (void)c, (void)e;
        v[0] = container("web", "shop", "1", "3600");
        v[1] = container("files", "shop", "2", "3600");
        v[2] = container("storage", "shop", "3", "3600");
        v[3] = container("dns", "kube-system", "4", "3600");
        v[4] = container("agent", "shop", "5", "3600");
        v[4].labels.daemon_set = true;
        v[1].ports = v[2].ports = (char *)"[{\"containerPort\": 2049}]";
        v[1].mounts = &volume;
        v[1].n_mounts = 1;
        *ret = (struct cri_running_list){ v, ARRAY_SIZE(v) };
        return 0;
}

int cri_running_inspect(struct cri *c, struct cri_running *x, struct error *e) {
        (void)c, (void)x, (void)e;
        return 0;
}

void cri_running_list_done(struct cri_running_list *l) {
        (void)l;
}

int cri_container_find(struct cri *c, const char *name, const char *node, struct cri_container *ret,
                       struct error *e) {
        (void)c, (void)name, (void)node, (void)ret, (void)e;
        return 0;
}

int cri_container_exec(struct cri *c, const char *id, const char *const *argv, unsigned timeout_s,
                       int32_t *ret_status, struct error *e) {
        (void)c, (void)argv, (void)timeout_s;
        *ret_status = 0;
        return error_errno(e, -ENOSYS, id, "failed to run a hook");
}

/* The container "main" stops only after "sidecar". The others never stop. */
int cri_container_stop(struct cri *c, const char *id, unsigned grace_s, struct error *e) {
        (void)c;
        if (!strcmp(id, "job")) {
                record(id, grace_s);
                world->job_exited = !world->job_hangs;
                return world->job_exited ? 0 : error_errno(e, -EIO, id, "failed to stop");
        }
        if (!strcmp(id, "sidecar")) {
                record(id, grace_s);
                world->sidecar_stopped = true;
        } else if (!strcmp(id, "main")) {
                record(id, grace_s);
                world->hangs = true;
                while (!world->sidecar_stopped)
                        poll(NULL, 0, 1);
        } else
                hang(id, grace_s);
        return 0;
}

/* ---- the tests ---- */

static int begin(void **state) {
        memset(world, 0, sizeof *world);
        world->clock = wait_begin(0, 0);
        return tmp_setup(state);
}

/* Runs the service's stop while systemd is in that state. `agent` is a master's setting; NULL: a worker. */
static void stop_service(void *dir, const char *system_state, const char *agent) {
        const struct unit_status system[] = { { .name = "SystemState", .state = system_state }, { 0 } };
        const pid_t systemd = unit_states_start(dir, system);
        char config[SETTINGS_SIZE], bus[PATH_MAX];
        struct error e;

        assert_int_equal(file_mkdir_p("/run/systemd", 0755), 0);
        (void)unlink("/run/systemd/private");
        assert_return_code(symlink(tmp_path(dir, "bus", bus), "/run/systemd/private"), errno);
        (void)unlink(TRIARCH_CONFIG_FILE);
        if (agent)
                private_machine_put(TRIARCH_CONFIG_FILE,
                                    settings_text((struct settings){ .agent = agent }, config));
        private_machine_put(KUBE_KUBELET_CONF, "");
        assert_int_equal(pthread_atfork(stop_clock, NULL, NULL), 0);

        assert_int_equal(halt_run(&e), 0);
        unit_states_stop(systemd);
}

/* The service also stops when the package is upgraded or removed. */
static void test_pods_stop_only_at_a_shutdown_with_node_failover(void **state) {
        stop_service(*state, "running", "nodeFailover: enabled");
        stop_service(*state, "stopping", "nodeFailover: disabled");
        stop_service(*state, "stopping", NULL);
        assert_string_equal(world->trace, "");
}

/* systemd kills the service after 230 s, so the last stage must be over by then. */
static void test_each_stage_ends_although_everything_hangs(void **state) {
        stop_service(*state, "stopping", "nodeFailover: enabled");
        record("end", 0);
        assert_string_equal(world->trace, "[0] announce\n"
                                          "[4] web within 120 s\n"
                                          "[128] release the volumes\n"
                                          "[148] files within 10 s\n"
                                          "[162] storage within 12 s\n"
                                          "[178] agent within 11 s\n"
                                          "[193] dns within 11 s\n"
                                          "[208] end\n");
        for (size_t i = 0; i < world->n_hung; i++) {
                int status;

                assert_int_equal(waitpid(world->hung[i], &status, 0), world->hung[i]);
                assert_int_equal(WTERMSIG(status), SIGKILL);
        }
}

static void test_a_sidecar_waits_only_for_the_grace_period(void **state) {
        struct cri_running v[] = { container("main", "shop", "1", "30"),
                                   container("sidecar", "shop", "1", "30") };
        const struct halt_plan plan = { .socket = "/run/absent.sock",
                                        .containers = &(struct cri_running_list){ v, ARRAY_SIZE(v) },
                                        .pods = &world->pods };

        (void)state;
        world->pods.v[world->pods.n++] = (struct halt_pod){ .uid = "1", .sidecars = "\nsidecar\n" };
        assert_int_equal(halt_stop_stage(&plan, HALT_APPLICATIONS, 120).stopped, 2);
        assert_string_equal(world->trace, "[0] main within 30 s\n"
                                          "[30] sidecar within 2 s\n");
}

static void test_a_job_is_reported_only_after_its_sidecar_has_stopped(void **state) {
        struct cri_running v[] = { container("sidecar", "shop", "1", "30"),
                                   container("job", "shop", "1", "30") };
        const struct halt_plan plan = { .socket = "/run/absent.sock",
                                        .containers = &(struct cri_running_list){ v, ARRAY_SIZE(v) },
                                        .pods = &world->pods };

        (void)state;
        world->pods.v[world->pods.n++] = (struct halt_pod){ "1", .of_job = true, .sidecars = "\nsidecar\n" };
        assert_int_equal(halt_stop_stage(&plan, HALT_APPLICATIONS, 120).stopped, 2);
        assert_string_equal(world->trace, "[0] delete\n"
                                          "[0] job within 30 s\n"
                                          "[0] sidecar within 30 s\n"
                                          "report sidecar\n"
                                          "report job\n");
}

static void test_a_job_gets_sigterm_only_if_it_knows_of_the_interruption(void **state) {
        static char *volume = (char *)"/var/lib/kubelet/pods/1/volumes/kubernetes.io~nfs/data";
        static const struct {
                const char *trace;
                bool of_job, exited, hangs, unaware, served;
                size_t left;
        } rows[] = {
                { "[0] job within 30 s\n", .of_job = false },
                { "[0] job within 30 s\n", .of_job = true, .exited = true },
                { "[0] delete\n[0] job within 30 s\nreport job\n", .of_job = true, .served = true },
                { "[0] delete\n[0] job within 30 s\n", .of_job = true, .hangs = true },
                { "[0] delete\n", .of_job = true, .unaware = true, .left = 1 },
                { "[0] delete\n[30] job\n", .of_job = true, .unaware = true, .served = true },
        };
        struct cri_running job = container("job", "shop", "1", "30");
        const struct halt_plan plan = { .socket = "/run/absent.sock",
                                        .containers = &(struct cri_running_list){ &job, 1 },
                                        .pods = &world->pods };

        (void)state;
        job.mounts = &volume;
        for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
                struct halt_result result;

                *world->trace = '\0';
                job.labels.job = rows[i].of_job;
                job.n_mounts = rows[i].served;
                world->job_exited = rows[i].exited;
                world->job_hangs = rows[i].hangs;
                world->job_unaware = rows[i].unaware;
                result = halt_stop_stage(&plan, HALT_APPLICATIONS, 120);
                assert_int_equal(result.failed, rows[i].hangs);
                assert_int_equal(result.left, rows[i].left);
                assert_string_equal(world->trace, rows[i].trace);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_pods_stop_only_at_a_shutdown_with_node_failover, begin,
                                                tmp_teardown),
                cmocka_unit_test_setup_teardown(test_each_stage_ends_although_everything_hangs, begin,
                                                tmp_teardown),
                cmocka_unit_test_setup_teardown(test_a_sidecar_waits_only_for_the_grace_period, begin,
                                                tmp_teardown),
                cmocka_unit_test_setup_teardown(test_a_job_is_reported_only_after_its_sidecar_has_stopped,
                                                begin, tmp_teardown),
                cmocka_unit_test_setup_teardown(test_a_job_gets_sigterm_only_if_it_knows_of_the_interruption,
                                                begin, tmp_teardown),
        };

        world = mmap(NULL, sizeof *world, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (world == MAP_FAILED)
                return 1;
        virtual_clock_runs = &world->hangs;
        return private_machine_enter() ? cmocka_run_group_tests(tests, NULL, NULL) : 77;
}
