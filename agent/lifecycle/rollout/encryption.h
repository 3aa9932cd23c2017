/* Changes to the encryption of Secrets as a rollout: their route, and the checks before a stage begins.
 * agent/state/keys/rules.h explains the stages, and encryption_purge.h does the extra work of the last one.
 */
#ifndef AGENT_ROLLOUT_ENCRYPTION_H
#define AGENT_ROLLOUT_ENCRYPTION_H

#include "agent/lifecycle/rollout/plan.h"
#include "agent/lifecycle/rollout/proposal.h"
#include "agent/state/keys/rules.h"

/* Appends the stages to p->route, on top of its last generation or else of the current one. A new key goes to
 * p->ring. With `hold`, only the read stage is added. */
int encryption_route(const struct session *s, enum key_request request, bool hold, struct proposal *p,
                     struct error *e);
/* Does the same for KEY_ENABLE, unless the Secrets are encrypted or `goal` has the operator's own flag. */
int encryption_route_if_off(const struct session *s, const struct config *goal, struct proposal *p,
                            struct error *e);
/* Returns true if the rollout in progress does at least what is requested. */
bool encryption_is_in_progress(const struct session *s, enum key_request request, bool hold);
/* Ends the route in progress after its read stage. It is a rollout_update_fn (control.h). */
int encryption_hold(struct session *s, const void *userdata, struct error *e);

/* Reports in l->findings what blocks the step to the generation `next` on this master. `plan` leads to l->to,
 * which is `next` or a later generation. */
void encryption_check(const struct hop *l, const json_t *next, const struct plan *plan);
/* Puts the keys and the EncryptionConfiguration that the plan needs on this master's disk. */
int encryption_prepare(const struct etcd_client *c, const struct plan *plan, struct error *e);

/* Marks a master's answer to a preview as coming from a release with a key ring. */
void encryption_answer(json_t *answer);
/* Reports each master whose answer lacks that mark, if the route needs it. */
void encryption_check_releases(const json_t *route, const json_t *answers, json_t *findings);
/* Returns "read", "write" or "close", or NULL if both generations have the same keys. */
const char *encryption_stage(const json_t *from, const json_t *to, const struct config *own);
/* Returns true if some generation of the route has other keys than `from`. */
bool encryption_changes(const json_t *from, const json_t *route);

#endif
