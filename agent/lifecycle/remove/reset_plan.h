/* The part of `triarch reset` that depends on the other masters: what it would lose for good
 * (agent/base/common/destroy.h), and the removal of its own etcd member. Blocking. */
#ifndef AGENT_REMOVE_RESET_PLAN_H
#define AGENT_REMOVE_RESET_PLAN_H

#include "agent/base/common/destroy.h"
#include "agent/lifecycle/remove/membership.h"
#include "agent/setup/reset/steps.h"

struct reset_plan {
        bool has_quorum;  /* an etcd with a quorum has answered */
        bool leaves;      /* it lists this master and others */
        size_t n_masters; /* in its list */
        struct destroy_decision decision;
        struct error why;     /* why the quorum is at risk, or else why no etcd has answered */
        struct error caution; /* why `master remove` would refuse although the quorum holds; or empty */
};

/* Asks the cluster, and changes only *r. Fails with the remedy if the reset would break a working quorum. It
 * repeats its probes for ten seconds first, because an election or another reset may be under way. */
[[nodiscard]] int reset_plan_make(struct reset *r, struct reset_plan *ret, struct error *e);
/* Saves a last snapshot if the plan keeps the data. Call it before the control plane stops. Never fails,
 * because reset_keep_last_copies() keeps etcd's files if there is no snapshot. */
void reset_plan_save_snapshot(struct reset *r, const struct reset_plan *p);
/* Decides again, and calls reset_etcd_member(). Fails if etcd must keep running for the others. */
[[nodiscard]] int reset_plan_leave(struct reset *r, struct reset_plan *p, struct error *e);

/* Returns true, with the reason and the remedy in *why, if the others cannot keep a quorum of etcd or of the
 * VIP without `own`. `lock_holder` may stop its etcd at any time, and may be NULL. Pure. */
[[nodiscard]] bool reset_breaks_quorum(const struct membership *all, const struct membership_master *own,
                                       const struct membership_master *lock_holder, struct error *why);

#endif
