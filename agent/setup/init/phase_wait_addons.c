/* The phase wait-addons, which names the add-ons that do not work. It only warns: the control plane is
 * complete, and operators may load images or add nodes after init. */
#include "agent/base/common/clean.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/rootpath.h"
#include "agent/setup/init/addon_health.h"
#include "agent/setup/init/phase_kube.h"

/* With flannel, CoreDNS starts only after flannel's containers and the Node's next status update. The
 * readiness probes of both add up to 25 s. */
constexpr int LIMIT_S = 20;
constexpr int FLANNEL_LIMIT_S = 90;
enum { CALL_MS = 10000, PAUSE_MS = 500 };
enum { STEADY_ROUNDS = 4 }; /* a pod without a readiness probe is ready for a moment before it crashes */

/* A repeated init does not wait for the add-ons of an earlier run. */
static const struct addon_health *find_new(const struct addon_healths *all, enum addon_state state,
                                           time_t created_after) {
        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].state == state && all->v[i].created > created_after)
                        return &all->v[i];
        return NULL;
}

/* The add-ons that need a failing one will not start either. */
static bool is_hopeless(const struct addon_healths *all, const struct waiting *w) {
        for (size_t i = 0; i < all->n; i++)
                if (all->v[i].state == ADDON_FAILING)
                        return wait_seconds(w) >= LIMIT_S;
        return false;
}

static int wait_for_addons(const struct phase_ctx *ctx, struct kube *k, struct addon_healths *ret,
                           struct error *e) {
        const unsigned limit_s = ctx->config->cni == CNI_FLANNEL ? FLANNEL_LIMIT_S : LIMIT_S;
        struct waiting w = wait_begin(limit_s * UINT64_C(1000000), PAUSE_MS);
        struct progress progress = { .phase = "wait-addons", .verbose = ctx->verbose };
        unsigned steady = 0;
        int r;

        do {
                const struct addon_query q = { k, ctx->root, ctx->config->node_name, time(NULL) };
                const struct addon_health *starting;

                if ((r = addon_health_read(&q, ret, e)) < 0)
                        continue;
                if (is_hopeless(ret, &w))
                        break;
                if ((starting = find_new(ret, ADDON_STARTING, q.now - limit_s))) {
                        steady = 0;
                        progress_update(&progress, &w, "for the add-ons", starting->cause);
                } else if (!find_new(ret, ADDON_READY, q.now - limit_s) || ++steady == STEADY_ROUNDS)
                        break;
        } while (wait_more(&w));
        progress_clear();
        return r;
}

static void report(const struct addon_health *h) {
        if (h->state == ADDON_FAILING)
                clean_line(stderr, "triarch: warning: the add-on %s is failing: %s", h->name, h->cause);
        else if (h->state == ADDON_READY)
                progress_print("[wait-addons] %s is ready", h->name);
        else
                progress_print("[wait-addons] %s is not ready yet: %s. Check it later with `triarch status`",
                               h->name, h->cause);
}

int phase_wait_addons(struct phase_ctx *ctx, const char *sub, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct addon_healths all;
        int r;

        (void)sub;
        if (is_offline_root(ctx->root) || phase_is_dry(ctx) ||
            (!ctx->one_phase && !phase_will_run(ctx->config, "addon")))
                return 0;
        if ((r = phase_kube_open(ctx, &k, e)) < 0)
                return r;
        kube_limits(k, CALL_MS, 0); /* a small machine is busiest while the add-ons start */
        if (wait_for_addons(ctx, k, &all, e) < 0) {
                clean_line(
                        stderr,
                        "triarch: warning: failed to check the add-ons: %s. Check them with `triarch status`",
                        e->message);
                return 0;
        }
        for (size_t i = 0; i < all.n; i++)
                report(&all.v[i]);
        return 0;
}
