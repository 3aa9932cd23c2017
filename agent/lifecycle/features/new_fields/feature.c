/* The check that every master's release knows the fields below, before a generation sets one of them. One
 * release introduced them all, so they share a mark. */
#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/generation/document.h"
#include "agent/state/generation/fields.h"

static bool needs_mark(const struct preview *p) {
        static const char *const fields[] = { "nodeFailover",
                                              "etcdAutoRepair",
                                              "kubernetesServiceOnVIP",
                                              "serviceFailback",
                                              "bundleKeys",
                                              "bundle",
                                              "manifests",
                                              NULL };
        const json_t *goal = route_goal(p->request.route);

        return goal && fields_differ_in("", generation_text(goal), fields);
}

const struct feature new_fields_feature = {
        .mark = "nodeFailover",
        .too_old = "runs a triarch release that does not support nodeFailover, etcdAutoRepair, "
                   "kubernetesServiceOnVIP, serviceFailback, bundleKeys, manifests or runtime updates. "
                   "Upgrade the triarch package on it "
                   "first",
        .needs_mark = needs_mark,
};
