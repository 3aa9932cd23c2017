#include "agent/setup/init/phase_kube.h"
#include "agent/setup/join/enroll.h"
#include "agent/setup/join/etcd.h"
#include "agent/setup/join/etcd_add.h"
#include "agent/setup/join/etcd_vote.h"
#include "agent/setup/join/existing.h"
#include "agent/setup/join/first_start.h"
#include "agent/setup/join/generation.h"
#include "agent/setup/join/install.h"
#include "agent/setup/join/members.h"
#include "agent/setup/join/replace.h"
#include "agent/setup/join/run.h"
#include "agent/setup/join/shared_pki.h"
#include "agent/setup/join/worker.h"
#include "agent/setup/preflight/checks.h"
#include <errno.h>

/* Refuses a configuration that a later step would fail on, and records what `join --undo` must keep. */
static int prepare_first_change(struct join *join, struct error *e) {
        int r;

        if ((r = render_validate(&join->ctx, e)) < 0)
                return r;
        /* A second record would include the files that an interrupted run has created. */
        if (join_has(join->root, JOIN_FOUND))
                return 0;
        return join_found_save(join, e);
}

/* Stores the payload's shared files, and checks the files that flags name. This precedes any change of etcd's
 * members. */
static int store_files(struct join *join, const struct enroll_payload *payload, struct error *e) {
        const struct key_state keys = key_state_of(join->config);
        const struct file_set *files = &payload->files;
        int r;

        if ((r = ring_files_store(join->root, join->config->cert_dir, &payload->ring, e)) < 0 ||
            (r = keyring_store(join->root, join->config->cert_dir, &payload->keys, e)) < 0 ||
            (r = keyring_install(join->root, join->config->cert_dir, &keys, e)) < 0)
                return r;
        if ((r = file_set_store(join->root, files, e)) < 0)
                return r;
        if (r > 0)
                printf("[join] stored %zu shared file%s in %s\n", files->n, files->n == 1 ? "" : "s",
                       files->dir);
        host_identity_check(join->root, payload->machine);
        return preflight_run_files(&join->ctx, payload->digests, e);
}

/* Runs join_patches(), and checks the files that the patched manifests name. */
static int step_patches(struct join *join, struct error *e) {
        int r = join_patches(join, e);

        if (r < 0)
                return r;
        if (!join->config->patches_dir)
                return 0;
        return preflight_run_files(&join->ctx, NULL, e);
}

static int step_host(struct join *join, const struct enroll_payload *payload, struct error *e) {
        int r;

        /* First, because the checks look at the installed programs. */
        if ((r = join_install(join, payload, e)) < 0)
                return r;
        if ((r = preflight_run_joined(&join->ctx, e)) < 0 || (r = store_files(join, payload, e)) < 0)
                return r;
        return phase_run(&join->ctx, "host", e);
}

static int step_runtime(struct join *join, struct error *e) {
        int r = phase_run(&join->ctx, "runtime", e);

        if (r < 0)
                return r;
        if (!join->worker)
                return 0;
        return join_worker_images(join, e);
}

static int step_images(struct join *join, struct error *e) {
        return phase_run(&join->ctx, "images", e);
}

static int step_certs(struct join *join, struct error *e) {
        return phase_certs(&join->ctx, "all", e);
}

static int step_forget_payload(struct join *join, struct error *e) {
        int r = join_file_remove(join->root, JOIN_PAYLOAD, e);

        if (r < 0)
                return r;
        return join_file_remove(join->root, JOIN_KEY, e);
}

static int step_kubeconfig(struct join *join, struct error *e) {
        return phase_kubeconfig(&join->ctx, "all", e);
}

/* No member is added to an external etcd. In that case the step starts with etcd's preflight checks, which
 * give the best error if it is unreachable. */
static int step_etcd_add(struct join *join, struct error *e) {
        const bool external = join_etcd_is_external(join);
        int r;

        if (!external || join_has(join->root, JOIN_REPLACES)) {
                if ((r = join_check_election(join, e)) < 0 || (r = join_check_generation(join, e)) < 0 ||
                    (r = step_patches(join, e)) < 0)
                        return r;
        }
        /* These share a step, so that a join that timed out while being added checks again whether the old
         * master is still running. */
        if ((r = join_replace_begin(join, e)) < 0 || (r = join_etcd_add(join, e)) < 0)
                return r;
        if (external)
                return join_check_generation(join, e);
        return join_check_keys(join, e);
}

static int step_etcd_pod(struct join *join, struct error *e) {
        int r = join_patches(join, e);

        if (r < 0)
                return r;
        return phase_etcd(&join->ctx, "local", e);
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

        if (r < 0)
                return r;
        return phase_agent(&join->ctx, NULL, e);
}

static int step_api_server(struct join *join, struct error *e) {
        return phase_wait_api_server(&join->ctx, e);
}

static int step_wait(struct join *join, struct error *e) {
        return phase_wait(&join->ctx, NULL, e);
}

static int step_mark(struct join *join, struct error *e) {
        int r = phase_kubelet_access(&join->ctx, "join", e);

        if (r < 0)
                return r;
        return phase_mark_control_plane(&join->ctx, NULL, e);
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
        { "enrol", .use_payload = join_record_enrollment, .enrolls = true },
        { "host", .use_payload = step_host, .before = prepare_first_change },
        { "runtime", .run = step_runtime },
        { "images", .run = step_images },
        { "shared-pki", .use_payload = join_shared_pki },
        { "certs", .run = step_certs },
        { "forget-bundle", .run = step_forget_payload },
        { "kubeconfig", .run = step_kubeconfig },
        { "etcd-add", .run = step_etcd_add },
        { "etcd-pod", .run = step_etcd_pod },
        { "etcd-first", .run = join_first_start },
        { "kubelet", .run = step_kubelet },
        { "etcd-started", .run = join_etcd_started },
        { "etcd-promote", .run = join_etcd_promote },
        { "control-plane", .run = step_control_plane },
        { "members-fetch", .run = join_members_fetch },
        { "agent", .run = step_agent },
        { "etcd-serves", .run = join_etcd_serves },
        { "members-enter", .run = join_members_enter },
        { "api-server", .run = step_api_server },
        { "mark", .run = step_mark },
        { "wait", .run = step_wait },
        { "replace", .run = join_replace_end },
        { 0 },
};
/* A worker runs no agent: it does not vote and never holds the VIP. */
static const struct join_step worker_steps[] = {
        { "enrol", .use_payload = join_record_enrollment, .enrolls = true },
        { "host", .use_payload = step_host, .before = prepare_first_change },
        { "runtime", .run = step_runtime },
        { "shared-pki", .use_payload = join_shared_pki },
        { "worker-credentials", .use_payload = join_worker_credentials },
        { "forget-bundle", .run = step_forget_payload },
        { "kubelet", .run = step_kubelet },
        { "worker-wait", .run = join_worker_wait },
        { 0 },
};

const struct join_step *join_steps(enum enroll_role role) {
        static const struct join_step *const tables[] = {
                [ENROLL_MASTER] = master_steps,
                [ENROLL_WORKER] = worker_steps,
        };

        return tables[role];
}
