#include "agent/lifecycle/maintenance/request_steps.h"
#include "agent/lifecycle/maintenance/lock_priv.h"
#include "agent/lifecycle/maintenance/work.h"
#include <stdio.h>

constexpr int64_t SETTLE_S = (int64_t)(LOCK_SETTLE_US / 1000000);

static const struct {
        const char *task;
        int64_t seconds; /* negative: it depends on the operator */
} steps[REQUEST_STEPS + 1] = {
        [REQUEST_LOCK] = { "acquire the maintenance lock", 1 },
        [REQUEST_VACATE] = { "move the VIP and pods to other nodes", 10 },
        [REQUEST_WORK] = { "run the command or the manual work", -1 },
        [REQUEST_VERIFY] = { "verify this master, then release the lock", SETTLE_S },
};

enum request_step request_step_of(const struct lock_journal *j, enum lock_effect effect) {
        if (!work_is_step(j->due.step))
                return REQUEST_NONE;
        switch (j->phase) {
        case LOCK_ASKING:
                return REQUEST_LOCK;
        case LOCK_READY:
                return REQUEST_VACATE;
        case LOCK_BEGUN:
                return effect == LOCK_NOT_DONE ? REQUEST_VACATE : REQUEST_WORK;
        case LOCK_VERIFYING:
                return REQUEST_VERIFY;
        case LOCK_ENDING:
                return j->outcome == LOCK_VERIFIED ? REQUEST_VERIFY : REQUEST_NONE;
        default:
                return REQUEST_NONE;
        }
}

int64_t request_step_verified_at(const struct lock_state *s, const struct lock_facts *f) {
        if (s->journal.phase == LOCK_ENDING)
                return f->wall_s;
        return s->journal.phase == LOCK_VERIFYING && s->steady_us
                       ? f->wall_s + SETTLE_S - (int64_t)((f->now_us - s->steady_us) / 1000000)
                       : 0;
}

json_t *request_step_list(const char *node, bool drain) {
        json_t *list = json_array();

        for (enum request_step s = REQUEST_LOCK; s <= REQUEST_VERIFY; s++)
                step_list_add(list, s, node,
                              s != REQUEST_VACATE ? steps[s].task
                              : drain             ? "move the VIP, and drain the node"
                                                  : "move the VIP and the CoreDNS pods to other nodes",
                              steps[s].seconds);
        return list;
}

void request_step_progress(enum request_step step, const char *node, int64_t verified_in_s,
                           struct step_progress *ret) {
        *ret = (struct step_progress){ .step = step, .steps = REQUEST_STEPS };
        if (step == REQUEST_NONE)
                return;
        snprintf(ret->node, sizeof ret->node, "%s", node);
        snprintf(ret->task, sizeof ret->task, "%s", steps[step].task);
        for (enum request_step s = step; s <= REQUEST_VERIFY; s++)
                ret->left_s += steps[s].seconds > 0 ? steps[s].seconds : 0;
        if (step == REQUEST_WORK || step == REQUEST_LOCK) /* the operator or another master decides */
                ret->left_s = -1;
        if (step == REQUEST_VERIFY && verified_in_s >= 0)
                ret->left_s = verified_in_s;
}
