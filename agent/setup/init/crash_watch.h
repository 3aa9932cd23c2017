/* The watch that ends a wait of init or join early if the kubelet or a static pod is in a crash loop
 * (crash_loop.h). It asks systemd and the container runtime. If they do not respond, or with --root, it finds
 * nothing and the wait's own timeout applies. */
#ifndef AGENT_INIT_CRASH_WATCH_H
#define AGENT_INIT_CRASH_WATCH_H

#include "agent/base/common/wait.h"
#include "agent/base/config/context.h"
#include "agent/setup/init/crash_loop.h"

enum crash_pod { CRASH_ETCD, CRASH_API_SERVER, CRASH_CONTROLLER_MANAGER, CRASH_SCHEDULER, CRASH_PODS };

struct crash_watch {
        const struct phase_ctx *ctx;
        const char *remedy; /* NULL: crash_watch_remedy() */
        struct waiting waiting;
        double next_s;
        struct kubelet_exits kubelet;
        struct pod_exits pods[CRASH_PODS];
        int64_t awaited_us[CRASH_PODS]; /* since when, in Unix time; 0: not awaited */
};

struct crash_watch crash_watch_begin(const struct phase_ctx *ctx);
/* Sets whether the caller waits for the static pod `name`. Other pods cannot fail the wait. */
void crash_watch_await(struct crash_watch *w, const char *name, bool awaited);
/* Returns 0, or -EIO with the component's last error and the remedy in *e. Call it in every round of a wait;
 * it limits its own rate. */
[[nodiscard]] int crash_watch_check(struct crash_watch *w, struct error *e);
/* Waits until the kubelet stays up, or fails like crash_watch_check(). A kubelet can register its Node and
 * then exit. Takes at most two seconds unless the kubelet exits. */
[[nodiscard]] int crash_watch_confirm_kubelet(struct crash_watch *w, struct error *e);
/* Returns the advice for a component that does not start. */
const char *crash_watch_remedy(const struct phase_ctx *ctx);

#endif
