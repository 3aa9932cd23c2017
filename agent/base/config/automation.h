/* The defaults of nodeFailover and etcdAutoRepair, which are on only in new clusters.
 *
 * A stored configuration without them means `report` and `false`, and those values are never written. So a
 * package upgrade or an adoption changes nothing. In a file from the operator, an omitted field keeps
 * the cluster's value. */
#ifndef AGENT_CONFIG_AUTOMATION_H
#define AGENT_CONFIG_AUTOMATION_H

#include "agent/base/config/settings.h"

/* Fills these fields, kubeletServingCertificates and flannel.networkPolicies, if the operator's file omits
 * them, from `current`, which is NULL for a new cluster. */
void config_inherit_automation(struct config *c, const struct config *current);
/* Turns on the add-ons that `init` gives a new cluster unless the file forbids them, so that a bundle or a
 * mirror for that file gets their images. */
void config_assume_new_images(struct config *c);
/* Works like config_inherit_automation() for bundleKeys, so that an omission never turns the verification
 * off. Returns 0 or -ENOMEM.
 */
int config_inherit_bundle_keys(struct config *c, const struct config *current);

/* Does the same for manifests and bundle.manifests, so that an omission never prunes an application. The
 * other fields of `bundle` always come from `current`. Returns 0 or -ENOMEM. */
int config_inherit_content(struct config *c, const struct config *current);
/* Tests whether `to` names another bundle for the container runtime. */
bool config_changes_runtime(const struct config *from, const struct config *to);
/* Replaces *field with a copy of `value`, which may be NULL. Returns 0 or -ENOMEM. */
int config_set_text(char **field, const char *value);

#endif
