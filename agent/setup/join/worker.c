#include "agent/setup/join/worker.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/file.h"
#include "agent/machine/host/parts.h"
#include "agent/setup/init/crash_watch.h"
#include "agent/setup/init/phase_kube.h"
#include "agent/setup/preflight/again.h"
#include "pki/node.h"
#include <assert.h>
#include <errno.h>

enum { PAUSE_MS = 300, CALL_TIMEOUT_MS = 3000, START_S = 30 };

/* Loads or generates the kubelet's key. Like the journal's own key it must survive a crash, because the
 * token may already have been used for it. */
static int stored_key(struct join *join, char **ret, struct error *e) {
        size_t size;
        int r = join_file_get(join->root, JOIN_KEY, ret, &size, e);

        if (r != -ENOENT)
                return r;
        if ((r = pki_node_key(ret)) < 0)
                return error_set(e, EXIT_FAILED, "failed to generate a key: %s", strerror(-r));
        return join_file_put(join->root, JOIN_KEY, *ret, strlen(*ret), e);
}

int join_worker_key(struct join *join, char **ret_key_pem, char **ret_csr_pem, struct error *e) {
        CLEANUP(secret_freep) char *key = NULL;
        int r = stored_key(join, &key, e);

        if (r < 0)
                return r;
        if (ret_csr_pem && pki_node_request(key, ret_csr_pem) < 0)
                return error_set(
                        e, EXIT_FAILED,
                        "%s in the join journal is not a valid key. Run `triarch reset` to start over",
                        JOIN_KEY);
        if (ret_key_pem)
                *ret_key_pem = TAKE_PTR(key);
        return 0;
}

static void on_file(void *userdata, enum pki_action action, const char *file) {
        phase_report(userdata, "kubeconfig", action == PKI_MADE, file);
}

static int install(struct join *join, const char *key, const char *certificate, struct error *e) {
        struct pki_error pe = { 0 };
        struct pki_params p;
        int r = render_pki_params(&join->ctx, &p, e);

        if (r < 0)
                return r;
        r = pki_node_install(&p, key, certificate, on_file, &join->ctx, &pe);
        return r < 0 ? error_from_pki(e, EXIT_FAILED, &pe) : 0;
}

/* Also creates the static pod directory, because the kubelet watches it and logs errors while it is
 * missing. */
int join_worker_credentials(struct join *join, const struct enroll_payload *payload, struct error *e) {
        CLEANUP(secret_freep) char *key = NULL;
        int r;

        assert(join->worker);
        if ((r = join_worker_key(join, &key, NULL, e)) < 0 ||
            (r = install(join, key, payload->certificate, e)) < 0)
                return r;
        if ((r = root_mkdir(join->root, KUBE_MANIFESTS_DIR, 0700)) < 0)
                return error_set(e, EXIT_FAILED, "failed to create %s: %s", KUBE_MANIFESTS_DIR, strerror(-r));
        return 0;
}

/* Returns 1 if the Node exists, or 0 with the reason in *why if it does not exist yet. */
static int registered(const struct join *join, struct error *why) {
        const struct kube_ref node = { .api_version = "v1", .kind = "Node", .name = join->state.node_name };
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = kube_open(KUBE_KUBELET_CONF, NULL, &k, why);

        if (r < 0)
                return r;
        kube_limits(k, CALL_TIMEOUT_MS, 0);
        r = kube_get(k, &node, NULL, why);
        if (r == -ENOENT)
                error_set(why, EXIT_FAILED, "Node %s does not exist yet", join->state.node_name);
        return r < 0 ? 0 : 1;
}

static int mark(struct join *join, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        int r = kube_open(KUBE_KUBELET_CONF, NULL, &k, e);

        if (r < 0)
                return r;
        return phase_mark_worker(&join->ctx, k, e);
}

/* The service runs at once, so that the next rollout's preview already knows this worker. */
static int start_sync(struct join *join, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        bool changed;
        int r;

        if ((r = preflight_store_ignored(&join->ctx, e)) < 0)
                return r;
        if ((r = unit_bus_open(&b, e)) < 0 || (r = unit_link(b, UNIT_NODE_SYNC_TIMER, &changed, e)) < 0 ||
            (r = host_unit_start(&join->ctx, "node-sync", b, UNIT_NODE_SYNC_TIMER, false, e)) < 0)
                return r;
        return unit_start(b, UNIT_NODE_SYNC, START_S, e);
}

/* The kubelet registers the Node. Polling with the kubelet's own credentials also verifies that they work. */
int join_worker_wait(struct join *join, struct error *e) {
        uint32_t limit_us = join->config->timeouts.tls_bootstrap_us;
        struct waiting w = wait_begin(limit_us, PAUSE_MS);
        struct progress progress = { .phase = "kubelet-wait", .verbose = join->verbose };
        int limit_s = (int)(limit_us / 1000000), r;
        struct crash_watch crashes = crash_watch_begin(&join->ctx);
        struct error why = { 0 };

        if (is_offline_root(join->root))
                return 0;
        while ((r = registered(join, &why)) == 0) {
                if ((r = crash_watch_check(&crashes, e)) < 0)
                        return r;
                if (wait_is_over(&w)) {
                        error_set(e, EXIT_FAILED,
                                  "the kubelet has not registered this node after %d s: %.600s. Check "
                                  "`journalctl -u kubelet`, then run the command again",
                                  limit_s, why.message);
                        return -ETIMEDOUT;
                }
                progress_update(&progress, &w, "for the kubelet to register this node", why.message);
                wait_pause(PAUSE_MS);
        }
        if (r < 0) {
                *e = why;
                return r;
        }
        progress_print("[kubelet-wait] Node %s was registered after %.1f s", join->state.node_name,
                       wait_seconds(&w));
        if ((r = crash_watch_confirm_kubelet(&crashes, e)) < 0)
                return r;
        if ((r = mark(join, e)) < 0)
                return r;
        return start_sync(join, e);
}
