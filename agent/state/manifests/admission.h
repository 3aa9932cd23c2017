/* The handling of admission webhooks and policies that the manifests have installed, and that block triarch
 * itself. Without it, triarch could not record or roll out the change that removes a broken webhook.
 *
 * An exemption is one more match condition on the webhook or policy that has rejected a request. It matches
 * only triarch's field manager, and only users who may delete that webhook or policy anyway. */
#ifndef AGENT_MANIFESTS_ADMISSION_H
#define AGENT_MANIFESTS_ADMISSION_H

#include "agent/base/clients/kube.h"
#include "agent/base/config/settings.h"

/* Tests whether objects of this kind can make requests for other objects fail. They hold no data. Pure. */
bool admission_is_gate(const struct kube_ref *ref);

enum admission_scope {
        ADMISSION_RECORDS, /* triarch's own objects; the exemption stays */
        ADMISSION_UNDO,    /* the objects of the manifests, until admission_end_undo() */
};
/* Exempts the request that has failed with `why`, if the manifests' webhook or policy is the cause. Returns
 * true if the caller should repeat the request. *tries starts as 0. Prints each change to stdout. */
bool admission_retry(struct kube *k, enum admission_scope scope, const struct error *why, unsigned *tries);
/* Returns 0, or a negative errno as in kube.h. */
[[nodiscard]] int admission_end_undo(struct kube *k, struct error *e);
/* Tries the writes of a rollout as dry runs, and exempts them if necessary. The real writes report what still
 * fails. */
void admission_unblock_rollout(struct kube *k, const struct config *c, bool with_addons);

#endif
