/* The steps that only a worker's join has. */
#ifndef AGENT_JOIN_WORKER_H
#define AGENT_JOIN_WORKER_H

#include "agent/setup/join/context.h"

/* Loads the kubelet's key from the journal, generating it if needed, and creates a certificate signing
 * request. The key is a secret. Either pointer may be NULL. */
[[nodiscard]] int join_worker_key(struct join *join, char **ret_key_pem, char **ret_csr_pem, struct error *e);
/* Installs that key and the payload's certificate for the kubelet. */
[[nodiscard]] int join_worker_credentials(struct join *join, const struct enroll_payload *payload,
                                          struct error *e);
/* Waits until the Node is registered. */
[[nodiscard]] int join_worker_wait(struct join *join, struct error *e);

#endif
