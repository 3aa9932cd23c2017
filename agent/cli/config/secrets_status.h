/* `triarch secrets-encrypt status`. */
#ifndef AGENT_CLI_CONFIG_SECRETS_STATUS_H
#define AGENT_CLI_CONFIG_SECRETS_STATUS_H

#include "agent/lifecycle/rollout/core/session.h"

/* Prints the state of encryption, and how many Secrets in etcd are under each provider. With `each`, also
 * prints every Secret. Fails if the API servers cannot read some of them. */
int secrets_status(const struct session *s, bool json, bool each, struct error *e);

#endif
