/* The restart of the control plane with the recovered data. */
#include "agent/base/clients/etcd_snapshot.h"
#include "agent/base/clients/unit.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/recover/priv.h"
#include "agent/setup/init/phase.h"

enum { PAUSE_MS = 100, KUBELET_S = 120 };

/* All pods must restart, because their caches may be newer than the restored data. */
int recover_pods_stop(struct recover *x, struct error *e) {
        return control_pods_park(x->root, x->config, x->data_dir, e);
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

        while ((r = query_etcd(&x->client, &store, &why)) < 0) {
                if (!wait_more(&w))
                        break;
                progress_update(&progress, &w, "for etcd", why.message);
        }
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

/* Also restarts the kubelet, which has caches too. */
int recover_etcd_start(struct recover *x, struct error *e) {
        CLEANUP(unit_bus_freep) struct unit_bus *b = NULL;
        int r;

        if ((r = control_pod_unpark(x->root, POD_ETCD, e)) < 0)
                return r;
        if (is_offline_root(x->root))
                return 0;
        if ((r = unit_bus_open(&b, e)) < 0)
                return r;
        if ((r = unit_restart(b, UNIT_KUBELET, KUBELET_S, e)) < 0)
                return r;
        return verify_etcd(x, e);
}

void recover_warn_missing_pods(const struct recover *x) {
        for (enum control_pod p = POD_APISERVER; p < CONTROL_PODS && !x->config->witness; p++)
                if (!root_has_below(x->root, KUBE_MANIFESTS_DIR, control_pod_file(p)))
                        clean_line(stderr,
                                   "triarch: warning: %s is not running, because " KUBE_MANIFESTS_DIR
                                   "/%s is missing. Put the file back, or run `triarch init phase "
                                   "control-plane %s --config " TRIARCH_CONFIG_FILE "`",
                                   control_pod_name(p), control_pod_file(p),
                                   control_pod_name(p) + strlen("kube-"));
}

int recover_pods_start(struct recover *x, struct error *e) {
        struct phase_ctx ctx = { .config = x->config, .root = x->root };
        int r = 0;

        for (enum control_pod p = POD_APISERVER; p < CONTROL_PODS && r == 0; p++)
                r = control_pod_unpark(x->root, p, e);
        return r < 0 ? r : phase_wait(&ctx, NULL, e);
}
