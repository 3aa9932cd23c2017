/* Stopping and starting the static pods. They are stopped while the data is replaced. All of them must
 * restart, because their caches may hold state that is newer than the restored data. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/ports.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/machine/runtime/cri_container.h"
#include "agent/setup/init/phase.h"
#include "agent/setup/preflight/checks.h"
#include "agent/state/render/hidden_manifest.h"
#include <sys/stat.h>

#define PARKED RECOVER_DIR KUBE_MANIFESTS_DIR

enum { GRACE_S = 2, PAUSE_MS = 100, KUBELET_S = 120 };
enum { ETCD, APISERVER, PODS = 4 };

static const struct pod {
        const char *name, *file;
        unsigned port; /* 0: use the configured port */
} pods[PODS] = {
        { "etcd", "etcd.yaml", PORT_ETCD_MEMBERS },
        { "kube-apiserver", "kube-apiserver.yaml", 0 },
        { "kube-controller-manager", "kube-controller-manager.yaml", PORT_CONTROLLER_MANAGER },
        { "kube-scheduler", "kube-scheduler.yaml", PORT_SCHEDULER },
};

bool recover_pod_is_stopped(const char *file) {
        for (size_t i = 0; i < PODS; i++)
                if (!strcmp(pods[i].file, file))
                        return true;
        return false;
}

/* Moves a manifest by copying it, because /etc and /var may be different file systems. A manifest that the
 * operator has put back in the meantime is not overwritten. A hidden one is moved directly, so that the
 * kubelet does not start its pod. */
static int move(const struct recover *x, const struct pod *p, bool back, struct error *e) {
        CLEANUP(secret_freep) char *text = NULL;
        char from[PATH_MAX], dir[PATH_MAX], to[PATH_MAX], hidden[PATH_MAX];
        bool is_hidden = !back && hidden_manifest_find(x->root, p->name, hidden);
        struct stat st;
        size_t size;
        int r;

        /* Deletes an outdated hidden copy, which a repeated run would mistake for the manifest. */
        if (!back && !is_hidden && (r = hidden_manifest_restore(x->root, p->name, e)) < 0)
                return r;
        if ((is_hidden ? root_path(from, x->root, hidden)
                       : root_path_below(from, x->root, back ? PARKED : KUBE_MANIFESTS_DIR, p->file)) < 0 ||
            root_path(dir, x->root, back ? KUBE_MANIFESTS_DIR : PARKED) < 0 ||
            root_path_below(to, "", dir, p->file) < 0)
                return error_set(e, EXIT_INPUT, "--root: the path is too long");
        if ((r = file_read_stat(from, YAML_MAX_SIZE, &text, &size, &st)) == -ENOENT)
                return 0;
        if (r == 0 && (r = file_mkdir_p(dir, 0700)) == 0)
                r = file_write(to, st.st_mode & 0777, st.st_gid, text, size, back ? FILE_EXCL : 0);
        if (r == 0 || (back && r == -EEXIST))
                r = file_remove(from);
        return r < 0 ? error_errno(e, r, from, "failed to move the manifest to %s", dir) : 0;
}

/* Stops the container directly, and tells whether it has exited. The kubelet would wait 30 seconds for an
 * API server that has no etcd, and may be down itself. If the container runtime does not respond, checks
 * the port instead. */
static bool has_exited(const struct recover *x, const struct pod *p) {
        CLEANUP(cri_freep) struct cri *cri = NULL;
        struct cri_container container;
        struct error why;
        int r = cri_new(x->config->cri_socket, &cri, &why);

        if (r == 0 && (r = cri_container_find(cri, p->name, x->config->node_name, &container, &why)) > 0)
                (void)cri_container_stop(cri, container.id, GRACE_S, &why);
        if (r < 0)
                r = preflight_try_listen((uint16_t)(p->port ? p->port : x->config->bind_port),
                                         (struct in_addr){ INADDR_ANY }) == -EADDRINUSE;
        return r == 0 && (p != &pods[ETCD] || !data_dir_in_use(x->data_dir));
}

static int wait_for_exit(const struct recover *x, const struct pod *p, const struct waiting *w,
                         struct error *e) {
        struct progress progress = { .phase = "recover" };
        char what[64];
        bool exited;

        snprintf(what, sizeof what, "for %s to stop", p->name);
        while (!(exited = has_exited(x, p)) && wait_more(w))
                progress_update(&progress, w, what, NULL);
        progress_clear();
        return exited ? 0
                      : error_set(e, EXIT_FAILED,
                                  "timed out waiting for %s to stop. See `journalctl -u kubelet`", p->name);
}

static int stop(const struct recover *x, size_t first, size_t end, struct error *e) {
        struct waiting w = wait_begin(x->config->timeouts.control_plane_us, PAUSE_MS);
        int r = 0;

        for (size_t i = first; i < end && r == 0; i++)
                r = move(x, &pods[i], false, e);
        for (size_t i = first; i < end && r == 0 && !*x->root; i++)
                r = wait_for_exit(x, &pods[i], &w, e);
        return r;
}

int recover_pods_stop(struct recover *x, struct error *e) {
        int r = stop(x, APISERVER, PODS, e);

        return r < 0 ? r : stop(x, ETCD, APISERVER, e);
}

/* Checks that etcd is ready. No member can join before the cluster version is decided. Deciding it is a
 * write, so it also proves that etcd has a quorum. */
static int query_etcd(const struct etcd_client *client, struct etcd_store *ret, struct error *e) {
        struct etcd_version version;
        int r;

        if ((r = etcd_store_now(client, ret, e)) < 0 || (r = etcd_version(client, &version, e)) < 0)
                return r;
        return strcmp(version.cluster, "not_decided") != 0
                       ? 0
                       : error_set(e, EXIT_FAILED, "etcd has not yet decided its cluster version");
}

static int verify_etcd(const struct recover *x, struct error *e) {
        struct waiting w = wait_begin(x->config->timeouts.control_plane_us, PAUSE_MS);
        struct etcd_store store;
        struct progress progress = { .phase = "recover" };
        struct error why;
        int r;

        while ((r = query_etcd(&x->client, &store, &why)) < 0 && wait_more(&w))
                progress_update(&progress, &w, "for etcd", why.message);
        progress_clear();
        if (r < 0)
                return error_set(e, EXIT_FAILED, "%s. See etcd's log in /var/log/pods/kube-system_etcd-*",
                                 why.message);
        if (store.cluster != (uint64_t)x->journal.cluster || store.revision < (uint64_t)x->journal.revision)
                return error_set(
                        e, EXIT_FAILED,
                        "etcd is not running with the data that was restored to %s. Remove " RECOVER_JOURNAL
                        " to start the recovery from the beginning",
                        x->data_dir);
        return 0;
}

/* Also restarts the kubelet, which has caches too. That restart renews expired certificates
 * (triarch-certs.service). */
int recover_etcd_start(struct recover *x, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r = move(x, &pods[ETCD], true, e);

        if (r < 0 || *x->root || (r = unit_bus_open(&b, e)) < 0 ||
            (r = unit_restart(b, UNIT_KUBELET, KUBELET_S, e)) < 0)
                return r;
        return verify_etcd(x, e);
}

void recover_warn_missing_pods(const struct recover *x) {
        for (size_t i = APISERVER; i < PODS && !x->config->witness; i++)
                if (!root_has_below(x->root, KUBE_MANIFESTS_DIR, pods[i].file))
                        clean_line(stderr,
                                   "triarch: warning: %s is not running, because " KUBE_MANIFESTS_DIR
                                   "/%s is missing. Put the file back, or run `triarch init phase "
                                   "control-plane %s --config " TRIARCH_CONFIG_FILE "`",
                                   pods[i].name, pods[i].file, pods[i].name + strlen("kube-"));
}

int recover_pods_start(struct recover *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = x->root };
        int r = 0;

        for (size_t i = APISERVER; i < PODS && r == 0; i++)
                r = move(x, &pods[i], true, e);
        return r < 0 ? r : phase_wait(&ctx, NULL, e);
}
