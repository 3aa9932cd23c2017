#include "agent/failover/nodes/grace.h"
#include "agent/base/common/duration.h"
#include "agent/state/render/static_pod.h"
#include "templates/versions.h"

#define FLAG "node-monitor-grace-period"

enum { DEFAULT_S = 50, DEFAULT_SINCE_MINOR = 32, OLD_DEFAULT_S = 40 };

struct node_grace node_grace_read(const char *root, const struct config *c) {
        const int64_t default_s =
                tmpl_version_minor(c->kubernetes_version) < DEFAULT_SINCE_MINOR ? OLD_DEFAULT_S : DEFAULT_S;
        const char *value = config_argument(&c->controller_manager.extra_args, FLAG);
        CLEANUP(static_pod_done) struct static_pod pod = { 0 };
        int64_t seconds = default_s;
        uint64_t us;

        if (static_pod_load(root, "kube-controller-manager", &pod, NULL) == 0)
                value = static_pod_flag(&pod, FLAG);
        if (value && duration_parse(value, &us) == 0)
                seconds = (int64_t)(us / 1000000);
        return (struct node_grace){ seconds, seconds > default_s };
}
