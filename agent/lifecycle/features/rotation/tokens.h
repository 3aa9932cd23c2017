/* The rules for pods and Secrets that keep a token of the previous service account key for longer than an
 * hour. `issued` is the time since which only the new key signs. Pure. */
#ifndef AGENT_ROTATION_TOKENS_H
#define AGENT_ROTATION_TOKENS_H

#include "agent/state/keys/token_files.h"
#include <jansson.h>

/* A kubelet replaces a pod's token after 48 minutes, and client libraries read it again within a minute. */
enum { ROTATION_TOKENS_S = 3600 };

/* Tests whether the pod may have an old token, or may have written one for a CNI plugin. `searched` means
 * that the token files of its node are known. */
bool rotation_pod_keeps_token(const json_t *pod, bool searched, time_t issued, time_t now);
/* Tests whether a value of the Secret contains a token of that key, for example in a kubeconfig. */
bool rotation_secret_has_token(const json_t *secret, struct pki_id signer, time_t now);

#endif
