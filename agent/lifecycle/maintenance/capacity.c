#include "agent/lifecycle/maintenance/capacity.h"
#include "agent/base/clients/kube.h"
#include "agent/base/common/paths.h"
#include "agent/state/render/static_pod.h"

enum { TIMEOUT_MS = 2000 };

/* An operator who has set one of a component's flags, to any value, has considered its limits. */
static const struct limit {
        const char *pod, *flags[2];
} limits[CAPACITY_COMPONENTS] = {
        { "kube-apiserver", { "max-requests-inflight", "max-mutating-requests-inflight" } },
        { "kube-controller-manager", { "kube-api-qps", "kube-api-burst" } },
        { "kube-scheduler", { "kube-api-qps", "config" } }, /* a configuration file replaces the flag */
        { "etcd", { "quota-backend-bytes", "config-file" } },
};

/* Reads the manifest, because a patch may also set a flag. An external etcd has none. */
static bool has_defaults(const struct limit *l) {
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };

        return static_pod_load("", l->pod, &pod, NULL) == 0 && !static_pod_flag(&pod, l->flags[0]) &&
               !static_pod_flag(&pod, l->flags[1]);
}

int capacity_read(const struct config *c, struct capacity *ret, struct error *e) {
        CLEANUP(kube_freep) struct kube *k = NULL;
        char server[CONFIG_URL_SIZE];
        int r = kube_open(KUBE_ADMIN_CONF, config_api_url(c, server), &k, e);

        if (r < 0)
                return r;
        *ret = (struct capacity){ .max_nodes = config_node_networks(c) };
        kube_limits(k, TIMEOUT_MS, 0);
        if ((r = kube_count(k, &(struct kube_ref){ .api_version = "v1", .kind = "Node" }, &ret->nodes, e)) <
            0)
                return r;
        ret->pod_network_low = (uint64_t)ret->nodes * 100 >= (uint64_t)ret->max_nodes * CAPACITY_LOW_PERCENT;
        for (size_t i = 0; ret->nodes >= CAPACITY_LARGE && i < ARRAY_SIZE(limits); i++)
                if (has_defaults(&limits[i]))
                        ret->defaults[ret->n_defaults++] = limits[i].pod;
        return 0;
}
