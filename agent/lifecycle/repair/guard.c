#include "agent/lifecycle/repair/guard.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/repair/manifest.h"
#include "agent/setup/pods/data_dir.h"
#include "agent/state/render/etcd_data.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <systemd/sd-daemon.h>

enum {
        QUIET_MS = 60000, /* between two checks without an event */
        BLIND_MS = 100,   /* if a watch fails: far less than the kubelet needs to start a container */
        EVENTS = IN_CREATE | IN_DELETE | IN_MOVE | IN_MOVE_SELF | IN_CLOSE_WRITE,
};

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

/* ---- the events after which the data may be gone ---- */

struct events {
        int files;  /* inotify; -1 if the machine has no instance left */
        int mounts; /* inotify does not report a mount */
        bool blind; /* a change may cause no event */
};

static void events_done(struct events *ev) {
        closep(&ev->files);
        closep(&ev->mounts);
}

/* Watches the directory and its parents, as far as they exist, because any of them may be renamed. */
static void events_watch(struct events *ev, const char *dir) {
        char path[PATH_MAX];

        snprintf(path, sizeof path, "%s", dir);
        for (char *slash; (slash = strrchr(path, '/')); *slash = '\0')
                if (inotify_add_watch(ev->files, path, EVENTS) < 0 && errno != ENOENT)
                        ev->blind = true;
}

static void events_wait(const struct events *ev) {
        struct pollfd fds[] = { { .fd = ev->files, .events = POLLIN },
                                { .fd = ev->mounts, .events = POLLPRI } };
        char unused[4096];

        (void)poll(fds, ARRAY_SIZE(fds), ev->blind ? BLIND_MS : QUIET_MS);
        while (read(ev->files, unused, sizeof unused) > 0)
                ;
}

/* Each watch comes before the read that it covers, so that no change falls between them. */
static int run_round(struct manifest *m, struct events *ev, bool starting, struct error *e) {
        ev->blind = ev->mounts < 0;
        events_watch(ev, KUBE_MANIFESTS_DIR);
        refresh(m);
        if (m->state == MANIFEST_UNGUARDED)
                events_watch(ev, m->dirs.wal);
        return check(m, starting, e);
}

int etcd_guard_run(struct error *e) {
        CLEANUP(events_done) struct events ev = { 0 };
        struct manifest m = { 0 };
        int r;

        ev.files = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        ev.mounts = open("/proc/self/mounts", O_RDONLY | O_CLOEXEC);
        r = run_round(&m, &ev, true, e);
        sd_notify(0, "READY=1"); /* the kubelet may start */
        while (r == 0 && m.state != MANIFEST_GUARDED) {
                events_wait(&ev);
                r = run_round(&m, &ev, false, e);
        }
        return r;
}
