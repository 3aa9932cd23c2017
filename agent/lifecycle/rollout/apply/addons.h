/* The update of the add-ons from one generation to another. Only values that differ between the two
 * generations are changed, and only where the cluster still has the old value. An add-on that kubeadm
 * created is therefore upgraded, and the operator's customizations are preserved. */
#ifndef AGENT_ROLLOUT_ADDONS_H
#define AGENT_ROLLOUT_ADDONS_H

#include "agent/base/clients/kube.h"
#include "agent/lifecycle/rollout/core/rendered.h"

enum addon { ADDON_COREDNS, ADDON_KUBE_PROXY, ADDON_FLANNEL, ADDONS };
#define ADDON_BIT(addon) (1U << (addon))

/* Applies the changes if `shown` is NULL, and otherwise prints them there as a dry run. Anything that is
 * left unchanged becomes a warning. Idempotent. Returns a mask of the
 * existing add-ons that differ between the generations. Errors are as in agent/base/clients/kube.h. */
[[nodiscard]] int addons_change(struct kube *k, const struct config *from, const struct config *to,
                                FILE *shown, json_t *findings, struct error *e);

/* Applies the differences between `old` and `new` to *live. Each of the three may be NULL. Returns 0, or
 * -EBUSY if the live object has a different value at `path`; *live is then unusable. Pure. */
enum { ADDON_PATH = 256 };
int addons_merge(const json_t *old, const json_t *new, json_t **live, char path[ADDON_PATH]);

#endif
