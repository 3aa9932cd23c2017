#include "agent/lifecycle/node/halt/api.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/failover/nodes/departure.h"
#include <errno.h>

enum {
        CALL_MS = 1200,
        RETRY_MS = 200,
};
constexpr double TOO_LATE_S = 3; /* kube-proxy would no longer learn of it in time */

static void list_pods(struct kube *k, const char *node, struct halt_pods *ret) {
        const struct kube_query pods = { .ref = { .api_version = "v1", .kind = "Pod" },
                                         .node = node,
                                         .unfinished = true,
                                         .cached = true,
                                         .fields = HALT_POD_FIELDS };
        struct error e;

        kube_limits(k, 0, 0);
        if (kube_query_each(k, &pods, halt_pods_add, ret, NULL, &e) < 0)
                progress_print("warning: sidecars and critical pods may stop too early: %s", e.message);
}

static int attempt(const struct halt_api *api, const char *server, struct halt_pods *pods, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        struct departure departure;
        char boot[BOOT_ID_SIZE];
        int r;

        if ((r = boot_id(boot)) < 0)
                return error_errno(e, r, NULL, "failed to read the boot ID");
        if ((r = kube_open(KUBE_KUBELET_CONF, server, &k, e)) < 0)
                return r;
        kube_limits(k, CALL_MS, 0);
        if ((r = departure_prepare(k, api->node, boot, &departure, e)) < 0)
                return r;
        r = departure_announce(k, &departure, e);
        if (r == 0)
                progress_print("asked the masters to withdraw the endpoints of %s", api->node);
        /* Also after a failure, because a webhook may reject only the writes. */
        if (pods->n == 0)
                list_pods(k, api->node, pods);
        return r;
}

void halt_announce(const struct halt_api *api, const struct waiting *limit, struct halt_pods *ret) {
        struct error e;
        int r;

        for (size_t i = 0; (r = attempt(api, api->servers[i % ARRAY_SIZE(api->servers)], ret, &e)) < 0; i++) {
                if (r == -ESTALE || r == -ENOENT || wait_seconds(limit) >= TOO_LATE_S) {
                        progress_print("warning: failed to announce the shutdown: %s", e.message);
                        return;
                }
                wait_pause(RETRY_MS);
        }
        while (wait_more(limit))
                ;
}
