#include "agent/lifecycle/rollout/apply/stopped.h"
#include "agent/base/clients/unit.h"
#include "agent/base/clients/unit_stopped.h"
#include "agent/lifecycle/node/host_change.h"

static bool was_interrupted(const struct plan *plan, enum plan_part p) {
        return !plan_is_at(plan, p, PLAN_OLD) && !plan_is_at(plan, p, PLAN_NEW);
}

/* The step for a new minor version stops the kubelet itself, and may have been killed right after that. */
static bool has_stopped_kubelet(const struct plan *plan, enum plan_part p) {
        return p == PLAN_KUBELET && plan->drains && was_interrupted(plan, p);
}

const char *stopped_before_step(const struct config *c, const struct plan *plan, enum plan_part p,
                                enum plan_direction w) {
        CLEANUP(config_freep) struct config *new = NULL;
        struct error unused;
        bool time = false;

        if (has_stopped_kubelet(plan, p))
                return NULL;
        /* A rollback may be what a failed kubelet needs. */
        if (w == PLAN_NEW ? unit_is_stopped_or_failed(UNIT_KUBELET) : unit_is_stopped(UNIT_KUBELET))
                return UNIT_KUBELET;
        if (p == PLAN_AGENT && unit_is_stopped(UNIT_AGENT))
                return UNIT_AGENT;
        /* An interrupted step may have configured chrony for the first time, and not started it yet. */
        if (p == PLAN_HOST && w == PLAN_NEW && plan->parts[p].time && !was_interrupted(plan, p))
                time = plan_config(plan, PLAN_NEW, &new, &unused) == 0 && new->time_servers.n > 0;
        return host_change_stopped_unit(c, time);
}

const char *stopped_during_step(const struct plan *plan, enum plan_part p) {
        const char *unit = p == PLAN_AGENT ? UNIT_AGENT : UNIT_KUBELET;

        /* The host's rollback skips stopped units. It must not wait for a kubelet whose unit requires the
         * runtime that the step has broken. */
        if (p == PLAN_HOST || !plan_part(plan, p) || has_stopped_kubelet(plan, p))
                return NULL;
        return unit_is_stopped(unit) ? unit : NULL;
}
