/* The repository of flannel's images. It follows imageRepository, unless the operator has chosen one.
 *
 * Every release writes all defaults into the configurations that it stores or prints. There,
 * ghcr.io/flannel-io is therefore not a choice, and air-gapped clusters depend on that. The choice is stored
 * as ghcr.io:443/flannel-io, which resolves to the upstream registry. */
#ifndef AGENT_CONFIG_FLANNEL_H
#define AGENT_CONFIG_FLANNEL_H

#include "agent/base/config/settings.h"

struct config_reader;
/* Records the operator's choice of the upstream repository. Returns 0 or -ENOMEM. */
int config_derive_flannel(struct config_reader *r);
/* Drops that choice from `c` if the stored configuration lacks it, as that of an older release does. Returns
 * true if it did. */
bool config_keep_flannel(const struct config *stored, struct config *c);
/* Returns the repository in effect. */
const char *config_flannel_repository(const struct config *c);

#endif
