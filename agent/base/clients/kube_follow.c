#include "agent/base/clients/kube_follow.h"
#include "agent/base/common/monotonic.h"
#include <sys/param.h>
#include <sys/random.h>

constexpr double STABLE_S = 2;
constexpr double RETRY_MS_PER_S = 200;

void kube_follow_done(struct kube_follow *f) {
        kube_watch_free(TAKE_PTR(f->watch));
        f->open = false;
}

static int connect_watch(struct kube_follow *f, struct error *e) {
        const char *server = f->failures % 2 == 0 ? f->preferred : NULL;
        int r;

        f->connection = wait_begin(0, 0);
        if ((r = kube_watch_new(NULL, f->userdata, &f->watch, e)) < 0)
                return r;
        kube_watch_keepalive(f->watch, f->keepalive_s);
        return kube_watch_add_object(f->watch, f->kubeconfig, server, f->ref, f->fn, e);
}

/* The random part spreads the requests of all nodes. */
static void back_off(struct kube_follow *f) {
        const bool was_stable = f->open && wait_seconds(&f->connection) > STABLE_S;
        unsigned ms, random;

        kube_follow_done(f);
        if (was_stable || f->failures == 0)
                f->outage = wait_begin(0, 0);
        f->failures = was_stable ? 0 : f->failures + 1;
        ms = (unsigned)MIN(f->retry_ms + wait_seconds(&f->outage) * RETRY_MS_PER_S, f->retry_max_ms);
        if (getrandom(&random, sizeof random, GRND_NONBLOCK) < 0)
                random = 0;
        f->pause = wait_begin((ms + random % ms) * UINT64_C(1000), 0);
}

int kube_follow_run(struct kube_follow *f, unsigned timeout_ms, struct error *e) {
        const int64_t pause_ms = (f->pause.end_us - monotonic_us()) / 1000;
        int r;

        if (pause_ms > 0) {
                wait_pause(MIN((unsigned)pause_ms, timeout_ms));
                return 0;
        }
        if (f->watch)
                r = kube_watch_run(f->watch, timeout_ms, e);
        else
                r = connect_watch(f, e);
        if (r < 0) {
                back_off(f);
                return r;
        }
        f->open = kube_watch_is_open(f->watch);
        return 0;
}
