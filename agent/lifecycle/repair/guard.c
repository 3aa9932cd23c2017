#include "agent/lifecycle/repair/guard.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/wait.h"
#include "agent/lifecycle/repair/manifest.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/render/etcd_data.h"
#include <sys/stat.h>
#include <systemd/sd-daemon.h>

/* Far less than the kubelet needs to start a container. Unlike inotify, polling also notices a mount. */
enum { EVERY_MS = 100 };

struct manifest {
        enum { MANIFEST_NONE, MANIFEST_UNGUARDED, MANIFEST_GUARDED } state;
        struct etcd_dirs dirs;
        struct stat parsed;
};

static bool same_version(const struct stat *a, const struct stat *b) {
        return a->st_ino == b->st_ino && a->st_size == b->st_size && a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
               a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* A manifest that a command has hidden or moved counts as absent, because it belongs to that command. */
static void refresh(struct manifest *m) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        struct stat now = { 0 };
        const bool exists = stat(KUBE_ETCD_MANIFEST, &now) == 0;

        if (same_version(&now, &m->parsed))
                return;
        m->parsed = now;
        m->state = MANIFEST_NONE;
        if (exists && static_pod_load("", "etcd", &pod, NULL) == 0 && etcd_data_dirs(&pod, &m->dirs))
                m->state = etcd_pod_is_guarded(&pod) ? MANIFEST_GUARDED : MANIFEST_UNGUARDED;
}

static int check(struct manifest *m, bool starting, struct error *e) {
        int r;

        refresh(m);
        if (m->state != MANIFEST_UNGUARDED)
                return 0;
        if (etcd_data_is_missing("", &m->dirs))
                progress_print("etcd's data is missing from %s. See `triarch status`", m->dirs.data);
        else if (!starting || !etcd_data_existed("") || data_dir_in_use(m->dirs.data))
                return 0;
        if ((r = repair_manifest_guard(e)) < 0)
                return r;
        progress_print("added " ETCD_GUARD_FLAG " to " KUBE_ETCD_MANIFEST
                       ", so that etcd never creates a new cluster");
        return 0;
}

int etcd_guard_run(struct error *e) {
        struct manifest m = { 0 };
        int r = check(&m, true, e);

        sd_notify(0, "READY=1"); /* the kubelet may start */
        while (r == 0 && m.state != MANIFEST_GUARDED) {
                wait_pause(EVERY_MS);
                r = check(&m, false, e);
        }
        return r;
}
