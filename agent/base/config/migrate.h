/* The conversion from kubeadm's v1beta3 to v1beta4, for `triarch config migrate`. It changes the structure
 * but not the meaning: unset fields stay unset, and other documents are kept. Comments are lost.
 *
 * extraArgs and kubeletExtraArgs become lists. apiServer.timeoutForControlPlane becomes
 * timeouts.controlPlaneComponentHealthCheck in the InitConfiguration, which is created if needed.
 * discovery.timeout becomes timeouts.discovery. The gate PublicKeysECDSA becomes encryptionAlgorithm. */
#ifndef AGENT_CONFIG_MIGRATE_H
#define AGENT_CONFIG_MIGRATE_H

#include "agent/base/common/yaml.h"

/* Converts documents that config_parse() has already validated. Returns 0 or -ENOMEM. */
int config_migrate_docs(struct ydocs *docs);
/* Converts a text, and rejects invalid input as config_parse() does. *ret is malloc'ed and may contain
 * secrets. Returns 0, or a negative errno with *e filled. */
[[nodiscard]] int config_migrate(const char *text, size_t size, const char *name, char **ret,
                                 size_t *ret_size, struct error *e);

#endif
