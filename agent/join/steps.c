#include "agent/init/phase_kube.h"
#include "agent/join/first_start.h"
#include "agent/join/run.h"
#include "agent/preflight/checks.h"

static int step_host(struct join *j, struct error *e) {
        int r = preflight_run_joined(&j->ctx, e);

        return r < 0 || (r = join_files(j, e)) < 0 ? r : phase_run(&j->ctx, "host", e);
}

static int step_runtime(struct join *j, struct error *e) {
        return phase_run(&j->ctx, "runtime", e);
}

static int step_images(struct join *j, struct error *e) {
        return phase_run(&j->ctx, "images", e);
}

static int step_certs(struct join *j, struct error *e) {
        return phase_certs(&j->ctx, "all", e);
}

static int step_forget_bundle(struct join *j, struct error *e) {
        int r = join_file_remove(j->root, JOIN_BUNDLE, e);

        return r < 0 ? r : join_file_remove(j->root, JOIN_KEY, e);
}

static int step_kubeconfig(struct join *j, struct error *e) {
        return phase_kubeconfig(&j->ctx, "all", e);
}

/* An external etcd gets no member: there the step is its preflight, which tells best why it cannot be asked.
 */
static int step_etcd_add(struct join *j, struct error *e) {
        bool external = j->config->etcd_external.endpoints.n > 0;
        int r;

        if ((!external || join_has(j->root, JOIN_REPLACES)) &&
            ((r = join_check_generation(j, e)) < 0 || (r = join_patches_checked(j, e)) < 0))
                return r;
        if ((r = join_replace_and_add(j, e)) < 0)
                return r;
        return external ? join_check_generation(j, e) : 0;
}

static int step_etcd_pod(struct join *j, struct error *e) {
        int r = join_patches(j, e);

        return r < 0 ? r : phase_etcd(&j->ctx, "local", e);
}

static int step_control_plane(struct join *j, struct error *e) {
        return phase_control_plane(&j->ctx, "all", e);
}

static int step_kubelet(struct join *j, struct error *e) {
        return phase_kubelet_start(&j->ctx, NULL, e);
}

static int step_agent(struct join *j, struct error *e) {
        return phase_agent(&j->ctx, NULL, e);
}

static int step_api_server(struct join *j, struct error *e) {
        return phase_wait_api_server(&j->ctx, e);
}

static int step_wait(struct join *j, struct error *e) {
        return phase_wait(&j->ctx, NULL, e);
}

static int step_mark(struct join *j, struct error *e) {
        int r = phase_kubelet_access(&j->ctx, "join", e);

        return r < 0 ? r : phase_mark_control_plane(&j->ctx, NULL, e);
}

/* The member is added before etcd's pod exists, which needs the list of members, and promoted after the
 * kubelet has started it. The API server comes when that etcd has all data, after its first start
 * (first_start.h) or else with its vote: before, it would give up after 20 s and be held back by the kubelet.
 * The agent starts beside it, with the list of the address's members as the others have it, without a vote;
 * then this machine adds itself, and the others have somebody to ask from their first claim on.
 * Controller-manager and scheduler start beside all that, and are waited for last. */
static const struct join_step master_steps[] = {
        { "enrol", join_enroll },
        { "host", step_host },
        { "runtime", step_runtime },
        { "images", step_images },
        { "shared-pki", join_shared_pki },
        { "certs", step_certs },
        { "forget-bundle", step_forget_bundle },
        { "kubeconfig", step_kubeconfig },
        { "etcd-add", step_etcd_add },
        { "etcd-pod", step_etcd_pod },
        { "etcd-first", join_first_start },
        { "kubelet", step_kubelet },
        { "etcd-started", join_etcd_started },
        { "etcd-promote", join_etcd_promote },
        { "control-plane", step_control_plane },
        { "members-fetch", join_members_fetch },
        { "agent", step_agent },
        { "etcd-serves", join_etcd_serves },
        { "members-enter", join_members_enter },
        { "api-server", step_api_server },
        { "mark", step_mark },
        { "wait", step_wait },
        { "replace", join_replace_end },
        { 0 },
};
/* Without an agent: a worker votes on nothing and holds no address. */
static const struct join_step worker_steps[] = {
        { "enrol", join_enroll },
        { "host", step_host },
        { "runtime", step_runtime },
        { "shared-pki", join_shared_pki },
        { "worker-credentials", join_worker_credentials },
        { "forget-bundle", step_forget_bundle },
        { "kubelet", step_kubelet },
        { "worker-wait", join_worker_wait },
        { 0 },
};

const struct join_step *join_steps(enum enroll_role role) {
        static const struct join_step *const tables[] = {
                [ENROLL_MASTER] = master_steps,
                [ENROLL_WORKER] = worker_steps,
        };

        return tables[role];
}
