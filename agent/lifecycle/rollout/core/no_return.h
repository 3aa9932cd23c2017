/* The point of no return of an upgrade, as reported by etcd itself: all members run the plan's new minor
 * version. It is reached when the last member is upgraded or removed. Errors are as in
 * agent/base/clients/etcd.h. */
#ifndef AGENT_ROLLOUT_NO_RETURN_H
#define AGENT_ROLLOUT_NO_RETURN_H

#include "agent/lifecycle/rollout/core/plan.h"

/* Sets the plan's `members`, which are queried if this member fails with the new version. */
[[nodiscard]] int no_return_prepare(struct plan *plan, const struct etcd_client *etcd, struct error *e);
enum no_return {
        NO_RETURN_AHEAD, /* also if etcd keeps its minor version */
        NO_RETURN_PASSED,
        NO_RETURN_UNKNOWN, /* no member responds; *e says why */
};
[[nodiscard]] enum no_return no_return_check(const struct plan *plan, const struct etcd_client *etcd,
                                             struct error *e);

#endif
