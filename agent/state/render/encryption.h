/* The encryption of Secrets as this machine's files show it, and its state in a new cluster. To enable it on
 * a running cluster, set `encrypts` in struct proposal_config (agent/lifecycle/rollout/propose/proposal.h).
 * Writes nothing. */
#ifndef AGENT_RENDER_ENCRYPTION_H
#define AGENT_RENDER_ENCRYPTION_H

#include "agent/state/keys/ring.h"
#include "agent/state/render/static_pod.h"

/* Reads the state from an API server's manifest. Returns false if the manifest names an operator's own
 * encryption configuration; *ret is then KEY_STATE_OFF. */
bool encryption_of_pod(const struct static_pod *api, struct key_state *ret);
/* Does the same for this machine. A machine without that manifest has the state of its configuration. */
bool encryption_running(const char *root, const struct config *c, struct key_state *ret);

/* Tells whether --etcd-servers-overrides stores the Secrets in another etcd. */
bool encryption_pod_moves_secrets(const struct static_pod *api);

enum encryption_obstacle { ENCRYPTION_NO_OBSTACLE, ENCRYPTION_OWN_PROVIDER, ENCRYPTION_EXTERNAL_ETCD };
/* Returns why a cluster whose configuration names no key must not be encrypted by default. */
enum encryption_obstacle encryption_obstacle(const char *root, const struct config *c);

/* Sets the state in the configuration of `init`. A machine that is already initialized keeps its state. A new
 * cluster is encrypted from its first write if `wanted` is set or `c` names keys, unless the operator gives
 * --encryption-provider-config. The new key is then in *ret, for `ring` in struct phase_ctx. */
[[nodiscard]] int encryption_at_init(const char *root, struct config *c, bool wanted, struct keyring *ret,
                                     struct error *e);

#endif
