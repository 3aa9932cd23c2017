#include "agent/setup/init/phase_kube.h"
#include "agent/setup/join/first_start.h"
#include "agent/setup/join/run.h"
#include "agent/setup/preflight/checks.h"
#include <errno.h>

/* Stores the shared files of the bundle, and checks the files that flags name. This precedes any
 * change of etcd's members. */
static int store_files(struct join *join, struct error *e) {
        CLEANUP(enroll_payload_done) struct enroll_payload payload = { 0 };
        const struct key_state keys = key_state_of(join->config);
        int r = join_payload_load(join, &payload, e);

        if ((r < 0 && r != -ENOENT) ||
            (r = keyring_store(join->root, join->config->cert_dir, &payload.keys, e)) < 0 ||
            (r = keyring_install(join->root, join->config->cert_dir, &keys, e)) < 0 ||
            (r = file_set_store(join->root, &payload.files, e)) < 0)
                return r;
        if (r > 0)
                printf("[join] stored %zu shared file%s in %s\n", payload.files.n,
                       payload.files.n == 1 ? "" : "s", payload.files.dir);
        host_identity_check(join->root, payload.machine);
        return preflight_run_files(&join->ctx, payload.digests, e);
}

/* Runs join_patches(), and checks the files that the patched manifests name. */
static int step_patches(struct join *join, struct error *e) {
        int r = join_patches(join, e);

        return r < 0 || !join->config->patches_dir ? r : preflight_run_files(&join->ctx, NULL, e);
}

static int step_host(struct join *join, struct error *e) {
        int r;

        if ((r = join_install(join, e)) < 0 || (r = preflight_run_joined(&join->ctx, e)) < 0 ||
            (r = store_files(join, e)) < 0)
                return r;
        return phase_run(&join->ctx, "host", e);
}

static int step_runtime(struct join *join, struct error *e) {
        int r = phase_run(&join->ctx, "runtime", e);

        return r < 0 || !join->worker ? r : join_worker_images(join, e);
}

static int step_images(struct join *join, struct error *e) {
        return phase_run(&join->ctx, "images", e);
}

static int step_certs(struct join *join, struct error *e) {
        return phase_certs(&join->ctx, "all", e);
}

static int step_forget_payload(struct join *join, struct error *e) {
        int r = join_file_remove(join->root, JOIN_PAYLOAD, e);

        return r < 0 ? r : join_file_remove(join->root, JOIN_KEY, e);
}

static int step_kubeconfig(struct join *join, struct error *e) {
        return phase_kubeconfig(&join->ctx, "all", e);
}

/* No member is added to an external etcd. In that case the step starts with etcd's preflight checks, which
 * give the best error if it is unreachable. */
static int step_etcd_add(struct join *join, struct error *e) {
        bool external = join->config->etcd_external.endpoints.n > 0;
        int r;

        if ((!external || join_has(join->root, JOIN_REPLACES)) &&
            ((r = join_check_election(join, e)) < 0 || (r = join_check_generation(join, e)) < 0 ||
             (r = step_patches(join, e)) < 0))
                return r;
        if ((r = join_replace_and_add(join, e)) < 0)
                return r;
        return external ? join_check_generation(join, e) : join_check_keys(join, e);
}

static int step_etcd_pod(struct join *join, struct error *e) {
        int r = join_patches(join, e);

        return r < 0 ? r : phase_etcd(&join->ctx, "local", e);
}

static int step_control_plane(struct join *join, struct error *e) {
        return phase_control_plane(&join->ctx, "all", e);
}

static int step_kubelet(struct join *join, struct error *e) {
        return phase_kubelet_start(&join->ctx, NULL, e);
}

/* Checks the election again, because a resumed join skips the step that added the member. */
static int step_agent(struct join *join, struct error *e) {
        int r = join_check_election(join, e);

        return r < 0 ? r : phase_agent(&join->ctx, NULL, e);
}

static int step_api_server(struct join *join, struct error *e) {
        return phase_wait_api_server(&join->ctx, e);
}

static int step_wait(struct join *join, struct error *e) {
        return phase_wait(&join->ctx, NULL, e);
}

static int step_mark(struct join *join, struct error *e) {
        int r = phase_kubelet_access(&join->ctx, "join", e);

        return r < 0 ? r : phase_mark_control_plane(&join->ctx, NULL, e);
}

/* The member is added before the etcd pod is created, because the pod needs the member list. It is
 * promoted after the kubelet has started the pod. The API server starts once this etcd has all data: after
 * the first start (first_start.h), or else after promotion. If it started earlier, it would exit after 20
 * s and the kubelet would back off.
 *
 * The agent starts alongside the API server, with the current VIP member list and without a vote. This
 * machine then adds itself to the list, so the other members can reach it from their first claim on. The
 * controller manager and the scheduler start in parallel and are awaited last. */
static const struct join_step master_steps[] = {
        { "enrol", join_enroll },
        { "host", step_host },
        { "runtime", step_runtime },
        { "images", step_images },
        { "shared-pki", join_shared_pki },
        { "certs", step_certs },
        { "forget-bundle", step_forget_payload },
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
/* A worker runs no agent: it does not vote and never holds the VIP. */
static const struct join_step worker_steps[] = {
        { "enrol", join_enroll },
        { "host", step_host },
        { "runtime", step_runtime },
        { "shared-pki", join_shared_pki },
        { "worker-credentials", join_worker_credentials },
        { "forget-bundle", step_forget_payload },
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
