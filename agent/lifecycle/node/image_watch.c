/* A worker's watch on the list of images. It only shortens the wait: the timer's runs follow the list too,
 * and retry what has failed. */
#include "agent/base/clients/kube_watch.h"
#include "agent/base/common/progress.h"
#include "agent/lifecycle/node/sync_priv.h"
#include "agent/machine/images/list.h"
#include "pki/kubeconfig.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/random.h>
#include <time.h>

/* Locked while the cluster has no list. The timer's runs then save requests, which pays for the watch. */
#define NO_IMAGES_LOCK "/run/triarch-node-images/none.lock"

enum { LIFE_S = 3600, WAKE_MS = 60000, RETRY_MS = 1000, RETRY_MAX_MS = 300000, RETRY_MS_PER_S = 100 };
enum { KEEPALIVE_S = 30 }; /* each worker sends these packets, so they are rare */

struct watcher {
        const char *root;
        struct waiting life;
        struct waiting outage;      /* since the last watch has ended */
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
        else if (s.desired.spec.config && !*s.root)
                sync_images(&s);
}

/* Returns 0 when a watch has ended, or a negative errno if none could be started. */
static int watch_as(struct watcher *w, const struct sync *s, const struct kube_identity *who,
                    struct error *e) {
        const struct waiting limit = wait_begin(LIFE_S * UINT64_C(1000000), 0);
        CLEANUP(kube_watch_freep) struct kube_watch *watch = NULL;
        CLEANUP(closep) int lock = -1;
        char path[PATH_MAX];
        int r;

        *w->seen = '\0';
        if ((r = kube_watch_new(who, w, &watch, e)) < 0)
                return r;
        kube_watch_keepalive(watch, KEEPALIVE_S);
        if ((r = kube_watch_add(watch, &image_list_ref, on_list, e)) < 0)
                return r;
        lock = open(sync_path(s, NO_IMAGES_LOCK, path), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        do {
                if (lock >= 0)
                        flock(lock, *w->seen ? LOCK_UN : LOCK_EX);
                if (*w->seen && strcmp(w->seen, w->synced) != 0)
                        follow(w);
        } while (!wait_is_over(&limit) && kube_watch_run(watch, WAKE_MS, e) == 0);
        /* A watch that is refused after the listing must not be repeated every second. */
        if (wait_seconds(&limit) * 1000 > RETRY_MS)
                w->outage = wait_begin(0, 0);
        return 0;
}

/* Reads kubelet.conf again, because the endpoint or the CA may have changed. */
static int watch_once(struct watcher *w, const struct sync *s, struct error *e) {
        CLEANUP(pki_kubeconfig_done) struct pki_kubeconfig k = { 0 };
        int r = sync_read_kubeconfig(s, &k, e);
        const struct kube_identity who = { .server = k.server,
                                           .ca_pem = k.ca_pem,
                                           .crt_pem = k.crt_pem,
                                           .key_pem = k.key_pem,
                                           .crt_file = k.crt_pem ? NULL : k.crt_file,
                                           .key_file = k.crt_pem ? NULL : k.key_file };

        return r < 0 ? r : watch_as(w, s, &who, e);
}

/* The pause grows with the outage, and its random part spreads the requests of all workers. */
static void back_off(const struct watcher *w) {
        unsigned ms = (unsigned)MIN(RETRY_MS + wait_seconds(&w->outage) * RETRY_MS_PER_S, RETRY_MAX_MS),
                 random = 0;

        if (getrandom(&random, sizeof random, GRND_NONBLOCK) < 0)
                random = 0;
        wait_pause(ms + random % ms);
}

int node_watch_images(const char *root, struct error *e) {
        struct watcher w = { .root = root,
                             .life = wait_begin(LIFE_S * UINT64_C(1000000), 0),
                             .outage = wait_begin(0, 0) };
        CLEANUP(sync_done) struct sync s;
        int r = sync_identify(root, &s, e);

        if (r < 0)
                return r;
        for (int last = 0;; last = r) {
                r = watch_once(&w, &s, e);
                if (r < 0 && r != last)
                        progress_print(
                                "[images] the list is checked only once a minute until it can be watched: %s",
                                e->message);
                back_off(&w);
                if (r == 0 && wait_is_over(&w.life))
                        return 0;
        }
}
