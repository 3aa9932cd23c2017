/* The changes that a generation makes in other programs' files: chrony's servers, containerd's registries
 * and sandbox image, and the endpoint's name in /etc/hosts. The phases of init make the changes and record
 * them for `reset`. */
#ifndef AGENT_ROLLOUT_HOST_H
#define AGENT_ROLLOUT_HOST_H

#include "agent/lifecycle/rollout/core/plan.h"

void host_plan(const struct transition *t, const struct rendered *before, const struct rendered *after,
               struct plan *plan);
void host_print(const struct plan *plan, FILE *f);
/* Applies the changes, or restores the old files. Returns -EBUSY if another triarch process is changing these
 * files. */
[[nodiscard]] int host_put(const struct plan *plan, enum plan_direction w, struct error *e);
/* Changes firewalld's ports between two texts of the configuration. It restarts nothing, so it belongs to
 * PLAN_AGENT. Returns -EBUSY as above. */
[[nodiscard]] int host_put_firewall(const char *from, const char *to, struct error *e);
/* Returns true if the changes are verified. Otherwise *e gives the reason. */
[[nodiscard]] bool host_verified(const struct plan *plan, enum plan_direction w, struct error *e);

#endif
