/* The add-ons from one generation to another. Only what differs between the two is changed, and only where
 * the cluster still has the old value: so an add-on that kubeadm made is upgraded, and what an operator has
 * adapted stays. */
#ifndef AGENT_ROLLOUT_ADDONS_H
#define AGENT_ROLLOUT_ADDONS_H

#include "agent/clients/kube.h"
#include "agent/rollout/rendered.h"

/* shown NULL: do it; else write there what would be done. What is left as it is becomes a warning. Can be
 * repeated. Errors as in agent/clients/kube.h. */
int addons_change(struct kube *k, const struct config *from, const struct config *to, FILE *shown,
                  json_t *findings, struct error *e);

/* Pure. What differs from `old` to `new` into *live, which may be NULL, as the others. 0; -EBUSY: somebody
 * has another value at `path`, and *live is of no further use. */
enum { ADDON_PATH = 256 };
int addons_merge(const json_t *old, const json_t *new, json_t **live, char path[ADDON_PATH]);

#endif
