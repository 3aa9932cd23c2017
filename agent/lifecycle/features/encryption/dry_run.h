/* A server-side dry run of the rewrite of Secrets. The real rewrite begins only after two restarts of every
 * API server, and waits there for as long as a webhook or a policy rejects it. */
#ifndef AGENT_ENCRYPTION_DRY_RUN_H
#define AGENT_ENCRYPTION_DRY_RUN_H

#include "agent/lifecycle/rollout/propose/preview_check.h"
#include "agent/state/keys/secrets.h"

/* Adds an error for the first Secrets that the route must rewrite and that the API server rejects. In a large
 * cluster it tries all Secrets for 20 seconds, and then one of each remaining namespace. */
void encryption_dry_run(const struct preview_check *c);
/* Tells whether the error of a dry run shows that the real rewrite would fail. Pure. */
bool encryption_is_rejection(int r, const struct error *e);

#endif
