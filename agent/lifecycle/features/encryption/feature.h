/* Changes to the encryption of Secrets as a rollout: their route, and the checks before a stage begins.
 * agent/state/keys/rules.h explains the stages, and purge.h does the extra work of the last one.
 */
#ifndef AGENT_ENCRYPTION_FEATURE_H
#define AGENT_ENCRYPTION_FEATURE_H

#include "agent/lifecycle/rollout/propose/proposal.h"
#include "agent/lifecycle/rollout/propose/route.h"
#include "agent/state/keys/rules.h"

#define ENCRYPTION_FIELD "keys.encryption"

/* Appends the stages to p->route, on top of its last generation or else of the current one. A new key goes to
 * p->ring. With `hold`, only the read stage is added. */
[[nodiscard]] int encryption_route(const struct session *s, enum key_request request, bool hold,
                                   struct proposal *p, struct error *e);
/* Returns true if the rollout in progress does at least what is requested. */
bool encryption_is_in_progress(const struct session *s, enum key_request request, bool hold);
/* Ends the route in progress after its read stage. It is a rollout_update_fn (rollout.h). */
[[nodiscard]] int encryption_hold(struct session *s, const void *userdata, struct error *e);

#endif
