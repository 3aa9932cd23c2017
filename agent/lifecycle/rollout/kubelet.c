#include "agent/lifecycle/rollout/kubelet.h"
#include "agent/lifecycle/rollout/bundle.h"
#include "agent/lifecycle/rollout/rendered.h"
#include "agent/state/render/live_config.h"

bool kubelet_is_there(const struct plan *plan, enum plan_direction w, struct error *e) {
        const char *goal = plan->kubelet[w], *other = plan->kubelet[plan_other_direction(w)];
        char installed[KUBELET_VERSION], command[KUBELET_TEXT];

        if (!goal || rollout_bundle_has_kubelet(plan, w) ||
            kubelet_will_do(kubelet_installed(installed), other, goal))
                return true;
        error_set(e, EXIT_FAILED,
                  "waiting for kubelet package %s (installed: %s). Enable the package repository for 1.%u on "
                  "that master, then run: %s",
                  goal, *installed ? installed : "none", rendered_minor(goal),
                  kubelet_command("", goal, live_config_compare(goal, other) < 0, command));
        return false;
}
