#include "agent/setup/init/policy_controller.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/macros.h"
#include "agent/state/render/addon.h"

#define ENFORCER_ANNOTATION "triarch.dev/enforces-network-policies"

/* Looks at the containers, because a controller may also be part of flannel's own DaemonSet. */
bool policy_controller_is(const json_t *daemon_set) {
        static const char *const controllers[] = { "kube-network-policies", "kube-router", "calico", "cilium",
                                                   "antrea" };
        const json_t *container;
        size_t i;

        if (!strcmp(json_text(json_at(daemon_set, "metadata", "annotations"), ENFORCER_ANNOTATION), "true"))
                return true;
        json_array_foreach(json_at(json_at(daemon_set, "spec", "template"), "spec", "containers"), i,
                           container) {
                for (size_t j = 0; j < ARRAY_SIZE(controllers); j++)
                        if (strstr(json_text(container, "name"), controllers[j]) ||
                            strstr(json_text(container, "image"), controllers[j]))
                                return true;
        }
        return false;
}

bool policy_controller_is_ours(const json_t *daemon_set) {
        return !strcmp(json_text(json_at(daemon_set, "metadata", "labels"), "triarch.dev/add-on"),
                       ADDON_POLICIES);
}
