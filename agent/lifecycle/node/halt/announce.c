#include "agent/lifecycle/node/halt/announce.h"
#include "agent/base/clients/kube_query.h"
#include "agent/base/clients/shutdown.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/progress.h"
#include "agent/failover/nodes/departure.h"
#include <errno.h>

enum {
        CALL_MS = 1200,
        RETRY_MS = 200,
        TOO_LATE_S = 3, /* kube-proxy would no longer learn of it in time */
};

/* Sidecars stop in the reverse order of their start. */
static int print_sidecars(void *fd, const json_t *pod, bool deleted) {
        const json_t *containers = json_at(pod, "spec", "initContainers");

        for (size_t i = json_array_size(containers); !deleted && i-- > 0;) {
                const json_t *container = json_array_get(containers, i);

                if (!strcmp(json_text(container, "restartPolicy"), "Always"))
                        dprintf(*(int *)fd, "%s/%s\n", json_text(json_object_get(pod, "metadata"), "uid"),
                                json_text(container, "name"));
        }
        return 0;
}

static void find_sidecars(struct kube *k, const char *node, int fd) {
        const struct kube_query pods = { .ref = { .api_version = "v1", .kind = "Pod" },
                                         .node = node,
                                         .cached = true,
                                         .fields = "metadata{uid} spec{initContainers{name restartPolicy}}" };
        struct error e;

        kube_limits(k, 0, 0);
        dprintf(fd, "\n");
        if (kube_query_each(k, &pods, print_sidecars, &fd, NULL, &e) < 0)
                progress_print("warning: sidecars stop together with their pods' other containers: %s",
                               e.message);
}

static int attempt(const struct halt_announcement *a, const char *server, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char boot[BOOT_ID_SIZE];
        int r;

        if ((r = boot_id(boot)) < 0)
                return error_errno(e, r, NULL, "failed to read the boot ID");
        if ((r = kube_open(KUBE_KUBELET_CONF, server, &k, e)) < 0)
                return r;
        kube_limits(k, CALL_MS, 0);
        if ((r = departure_announce(k, a->node, boot, e)) < 0)
                return r;
        progress_print("asked the masters to withdraw the endpoints of %s", a->node);
        find_sidecars(k, a->node, a->sidecars_fd);
        return 0;
}

void halt_announce(const struct halt_announcement *a) {
        struct error e;
        int r;

        for (size_t i = 0; (r = attempt(a, a->servers[i % ARRAY_SIZE(a->servers)], &e)) < 0; i++) {
                if (r == -ESTALE || r == -ENOENT || wait_seconds(&a->limit) >= TOO_LATE_S) {
                        progress_print("warning: failed to announce the shutdown: %s", e.message);
                        return;
                }
                wait_pause(RETRY_MS);
        }
        while (wait_more(&a->limit))
                ;
}
