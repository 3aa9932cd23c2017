#include "agent/lifecycle/node/halt/run.h"
#include "agent/base/clients/curl.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/child.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/maintenance/handover.h"
#include "agent/lifecycle/node/halt/stop.h"
#include "agent/lifecycle/node/halt/volumes.h"
#include "agent/lifecycle/node/sync.h"
#include "agent/lifecycle/node/sync_journal.h"
#include "agent/machine/host/kubelet_settings.h"
#include "agent/machine/runtime/cri_detect.h"
#include <errno.h>
#include <signal.h>
#include <sys/mman.h>

enum {
        /* From the start until the handover, or the first stop of a pod. No more than 5 s are promised. */
        PREPARE_US = 4300000,
        KUBELET_TERM_US = 500000,
        UNIT_US = 1500000,
        HANDOVER_US = HANDOVER_STEP_US + 500000,
        INSPECT_US = 10000000,
        RELEASE_US = 20000000,
        AFTER_KILL_S = 4, /* until a container that hangs in the kernel is left behind */
        PAUSE_MS = 20,
};
constexpr int STAGE_MIN_S = 10;

/* The limits count from the first stop, so a stage also gets the time that earlier ones have not used.
 * TimeoutStopSec in the unit and LOSS_DEPARTURE_MS depend on the last one. */
static const struct {
        const char *name;
        unsigned until_s;
} stages[] = {
        [HALT_APPLICATIONS] = { "applications", 120 },      [HALT_FILE_SERVERS] = { "file servers", 150 },
        [HALT_STORAGE] = { "storage pods", 170 },           [HALT_NODE_AGENTS] = { "node agents", 185 },
        [HALT_SYSTEM] = { "network and system pods", 200 },
};

/* ---- the steps ---- */

/* A step reports its own failure, and none may delay the next one. */
static bool run_step(const char *task, child_fn step, const void *argument, uint64_t limit_us) {
        const struct waiting limit = wait_begin(limit_us, PAUSE_MS);
        const pid_t pid = child_start(step, argument);
        enum child_result result;

        if (pid < 0)
                progress_print("warning: failed to start a process for %s: %s", task, strerror(-pid));
        result = child_await(pid, &limit);
        if (result == CHILD_TIMED_OUT)
                progress_print("warning: stopped waiting for %s after %.0f s", task, wait_seconds(&limit));
        return result == CHILD_SUCCEEDED;
}

static bool kubelet_has_exited(struct unit_bus *b, uint64_t limit_us) {
        const struct waiting limit = wait_begin(limit_us, PAUSE_MS);
        char state[32];

        while (unit_state(b, UNIT_KUBELET, state, NULL) == 0 && !strcmp(state, "active"))
                if (!wait_more(&limit))
                        return false;
        return true;
}

/* The kubelet would restart the containers, and report the pods as ready. Its stop job waits for this
 * service, so only a signal ends it now. systemd does not restart a unit that has a stop job. */
static bool stop_kubelet(const void *unused) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        struct error e;

        (void)unused;
        if (unit_bus_open(&b, &e) < 0) {
                progress_print("warning: failed to stop the kubelet: %s", e.message);
                return false;
        }
        if (unit_kill(b, UNIT_KUBELET, SIGTERM, NULL) < 0 || kubelet_has_exited(b, KUBELET_TERM_US))
                return true;
        (void)unit_kill(b, UNIT_KUBELET, SIGKILL, NULL);
        return kubelet_has_exited(b, KUBELET_TERM_US);
}

struct announcement {
        const struct halt_api *api;
        const struct waiting *limit;
        struct halt_pods *pods;
};

static bool announce(const void *argument) {
        const struct announcement *a = argument;

        halt_announce(a->api, a->limit, a->pods);
        return true;
}

static bool transfer_leadership(const void *handover) {
        handover_etcd(handover);
        return true;
}

static bool release_leases(const void *handover) {
        return handover_leases(handover, HANDOVER_COMPONENTS) == 0;
}

/* The agent moves the VIP and the Service addresses when it stops. Until now, a move would have interrupted
 * the watches of kube-proxy. */
static bool stop_agent(const void *unused) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;

        (void)unused;
        if (unit_bus_open(&b, NULL) < 0)
                return false;
        return unit_kill(b, UNIT_AGENT, SIGTERM, NULL) >= 0;
}

static int find_containers(const char *socket, struct cri_running_list *ret, struct error *e) {
        const struct waiting limit = wait_begin(INSPECT_US, 0);
        CLEANUP(cri_freep) struct cri *cri = NULL;
        size_t inspected = 0;
        int r;

        if ((r = cri_new(socket, &cri, e)) < 0 || (r = cri_running_list(cri, ret, e)) < 0)
                return r;
        for (size_t i = 0; i < ret->n && !wait_is_over(&limit); i++)
                inspected += cri_running_inspect(cri, &ret->v[i], e) == 0;
        if (inspected < ret->n)
                progress_print("warning: %zu containers may stop too early, because the runtime has not "
                               "reported their mounts",
                               ret->n - inspected);
        return 0;
}

struct stage_run {
        const struct halt_plan *plan;
        enum halt_stage stage;
        unsigned limit_s;
};

static bool stop_stage(const void *argument) {
        const struct waiting clock = wait_begin(0, 0);
        const struct stage_run *s = argument;
        const struct halt_result r = halt_stop_stage(s->plan, s->stage, s->limit_s);

        progress_print("%s: stopped %zu of %zu containers in %.1f s", stages[s->stage].name, r.stopped,
                       r.stopped + r.failed + r.left, wait_seconds(&clock));
        return r.failed == 0;
}

static bool release_volumes(const void *unused) {
        (void)unused;
        halt_release_volumes();
        return true;
}

static bool has_stage(const struct halt_plan *plan, enum halt_stage stage) {
        for (size_t i = 0; i < plan->containers->n; i++)
                if (halt_stage_of(plan->containers, plan->pods, &plan->containers->v[i]) == stage)
                        return true;
        return false;
}

static void stop_pods(const struct halt_plan *plan) {
        const struct waiting clock = wait_begin(0, 0);

        for (enum halt_stage stage = 0; stage < HALT_CONTROL_PLANE; stage++) {
                struct stage_run s = { plan, stage, STAGE_MIN_S };

                /* Also without storage pods, because their server may be a service of this machine. */
                if (stage == HALT_FILE_SERVERS)
                        run_step("the release of the volumes", release_volumes, NULL, RELEASE_US);
                if (!has_stage(plan, stage))
                        continue;
                if (wait_seconds(&clock) + STAGE_MIN_S < stages[stage].until_s)
                        s.limit_s = stages[stage].until_s - (unsigned)wait_seconds(&clock);
                run_step(stages[stage].name, stop_stage, &s, (s.limit_s + AFTER_KILL_S) * UINT64_C(1000000));
        }
}

/* ---- this node ---- */

struct node {
        char name[NODE_NAME_SIZE], socket[PATH_MAX];
        struct config *config; /* a master's, or that of a worker's join; may be NULL */
        bool master;
        bool stops_pods; /* its cluster has enabled node failover */
};

static void node_done(struct node *n) {
        config_free(n->config);
}

/* Returns 1 if the node has anything to do, 0 if not, or a negative errno with *e. */
static int load_node(struct node *n, struct error *e) {
        int r;

        n->master = access(TRIARCH_CONFIG_FILE, F_OK) == 0 && access(SYNC_FAILOVER, F_OK) < 0;
        if (access(KUBE_KUBELET_CONF, F_OK) < 0 || (!n->master && access(SYNC_FAILOVER, F_OK) < 0))
                return 0;
        n->stops_pods = true;
        if (!n->master)
                return (r = node_identity(n->name, &n->config, e)) < 0 ? r : 1;
        if ((r = config_load(TRIARCH_CONFIG_FILE, NULL, &n->config, e)) < 0)
                return r;
        if (!n->config->cluster)
                return 0;
        (void)config_resolve(n->config, e); /* the node IP may be gone, and most steps work without it */
        snprintf(n->name, sizeof n->name, "%s", n->config->node_name);
        n->stops_pods = n->config->node_failover == NODE_FAILOVER_ENABLED;
        return 1;
}

static const char *runtime_socket(char out[PATH_MAX]) {
        const char *detected;

        if (host_kubelet_setting("", "container-runtime-endpoint", "containerRuntimeEndpoint", out) && *out)
                return out;
        detected = cri_detect("", CRI_CONTAINERD); /* a wrapper script may hide the kubelet's flags */
        return detected ? detected : CRI_CONTAINERD;
}

static int leave(const struct node *n, const struct waiting *limit, struct halt_pods *pods, struct error *e) {
        const char *address = n->config ? n->config->advertise_address : NULL;
        CLEANUP(cri_running_list_done) struct cri_running_list containers = { 0 };
        char socket[PATH_MAX], endpoint[CONFIG_URL_SIZE];
        struct halt_plan plan = { .socket = runtime_socket(socket),
                                  .node_ip = address && *address ? address : "localhost",
                                  .containers = &containers,
                                  .pods = pods,
                                  .api.node = n->name };
        struct handover roles = { .config = n->config, .limit_us = HANDOVER_STEP_US };
        int r = 0;

        if (n->master) /* its own API server may be the reason for the reboot */
                plan.api.servers[1] = config_endpoint_url(n->config, endpoint);
        roles.kubelet_stopped = run_step("the kubelet", stop_kubelet, NULL, UNIT_US);
        if (n->stops_pods) {
                const pid_t child = child_start(announce, &(struct announcement){ &plan.api, limit, pods });

                r = find_containers(plan.socket, &containers, e);
                (void)child_await(child, limit);
        }
        if (n->master) {
                run_step("the transfer of the etcd leadership", transfer_leadership, &roles, HANDOVER_US);
                run_step("the agent", stop_agent, NULL, UNIT_US);
        }
        if (n->stops_pods && r == 0)
                stop_pods(&plan);
        /* Last, because the pods' Services and Jobs need the controllers while the pods stop. */
        if (n->master)
                run_step("the release of the Leases", release_leases, &roles, HANDOVER_US);
        return r;
}

int halt_run(struct error *e) {
        const struct waiting limit = wait_begin(PREPARE_US, PAUSE_MS);
        CLEANUP(node_done) struct node n = { 0 };
        struct halt_pods *pods;
        int r;

        if ((r = shutdown_in_progress(e)) <= 0)
                return r;
        if ((r = load_node(&n, e)) <= 0)
                return r;
        pods = mmap(NULL, sizeof *pods, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (pods == MAP_FAILED)
                return error_memory(e);
        curl_global_init(CURL_GLOBAL_DEFAULT);
        r = leave(&n, &limit, pods, e);
        munmap(pods, sizeof *pods);
        return r;
}
