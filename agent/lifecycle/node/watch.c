/* A worker's watches. That on the list of images only shortens the wait: the timer's runs follow the list
 * too, and retry what has failed. That on lost nodes has a thread, because loading an image takes minutes. */
#include "agent/base/clients/kube_follow.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/failover/nodes/listener.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/images/list.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <time.h>

/* Locked while the cluster has no list. The timer's runs then save requests, which pays for the watch. */
#define NO_IMAGES_LOCK "/run/triarch-node-images/none.lock"

enum { LIFE_S = 3600, RETRY_MS = 1000, RETRY_MAX_MS = 300000 };
enum { KEEPALIVE_S = 30 }; /* each worker sends these packets, so they are rare */

struct watcher {
        const char *root;
        char seen[IMAGE_LIST_ID];   /* the list's ID; "" if there is none */
        char synced[IMAGE_LIST_ID]; /* the last one that was followed */
};

bool sync_may_skip_images(const struct sync *s) {
        char path[PATH_MAX];
        CLEANUP(closep) int fd = open(sync_path(s, NO_IMAGES_LOCK, path), O_RDONLY | O_CLOEXEC);

        /* A watch can hang unnoticed, so it is trusted only in every second minute. */
        if (time(NULL) / 60 % 2)
                return false;
        return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
}

static int on_list(void *userdata, const json_t *map, bool deleted) {
        struct watcher *w = userdata;

        snprintf(w->seen, sizeof w->seen, "%s",
                 deleted ? "" : json_text(json_object_get(map, "metadata"), "resourceVersion"));
        return 0;
}

static void follow(struct watcher *w) {
        CLEANUP(sync_done) struct sync s;
        struct error e;

        memcpy(w->synced, w->seen, sizeof w->synced);
        if (sync_identify(w->root, &s, &e) < 0 || sync_connect(&s, &e) < 0 || sync_read_desired(&s, &e) < 0)
                progress_print("[images] %s", e.message);
        else if (s.desired.spec.config && !is_offline_root(s.root))
                sync_images(&s);
}

static void watch_list(const struct sync *s, const char *kubeconfig) {
        const struct waiting life = wait_begin(LIFE_S * UINT64_C(1000000), 0);
        char path[PATH_MAX];
        CLEANUP(closep)
        int lock = open(sync_path(s, NO_IMAGES_LOCK, path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        struct watcher w = { .root = s->root };
        CLEANUP(kube_follow_done)
        struct kube_follow list = { .kubeconfig = kubeconfig,
                                    .ref = &image_list_ref,
                                    .fn = on_list,
                                    .userdata = &w,
                                    .keepalive_s = KEEPALIVE_S,
                                    .retry_ms = RETRY_MS,
                                    .retry_max_ms = RETRY_MAX_MS };
        struct error e;

        for (unsigned left_s; (left_s = wait_left_s(&life)) > 0;) {
                if (kube_follow_run(&list, left_s * 1000, &e) < 0) {
                        *w.seen = '\0';
                        if (list.failures == 1)
                                progress_print("[images] the list is checked only once a minute until it can "
                                               "be watched: %s",
                                               e.message);
                }
                if (lock >= 0)
                        flock(lock, list.open && !*w.seen ? LOCK_EX : LOCK_UN);
                if (*w.seen && strcmp(w.seen, w.synced) != 0)
                        follow(&w);
        }
}

int node_watch(const char *root, struct error *e) {
        CLEANUP(loss_listener_freep) struct loss_listener *listener = NULL;
        CLEANUP(sync_done) struct sync s;
        char kubeconfig[PATH_MAX];
        int r = sync_identify(root, &s, e);

        if (r < 0)
                return r;
        if ((r = loss_listener_start(sync_path(&s, KUBE_KUBELET_CONF, kubeconfig), NULL, &listener, e)) < 0)
                return r;
        watch_list(&s, kubeconfig);
        return 0;
}
