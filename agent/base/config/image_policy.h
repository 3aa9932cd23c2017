/* The kubelet's policy for an offline cluster, whose images come from --bundle or --images.
 *
 * With the gate KubeletEnsureSecretPulledImages, which is on from 1.35, the kubelet pulls an image that is
 * present if it has a record of an earlier pull: an interrupted one, one with a Secret, or one under another
 * name. An offline node then never starts the pod. Only the policy NeverVerify covers all these cases.
 *
 * The policy is stored in the KubeletConfiguration like a setting of the operator. So previews show it,
 * and a rollback removes it. Pure. */
#ifndef AGENT_CONFIG_IMAGE_POLICY_H
#define AGENT_CONFIG_IMAGE_POLICY_H

#include "agent/base/config/settings.h"
#include "templates/yaml.h"

#define IMAGE_POLICY_FIELD "imagePullCredentialsVerificationPolicy"
#define IMAGE_POLICY_NOTICE                                                                                  \
        "the KubeletConfiguration gets " IMAGE_POLICY_FIELD                                                  \
        ": NeverVerify, so that loaded images work without a registry. Any pod can use any image on its "    \
        "node. To prevent that, set the field to NeverVerifyPreloadedImages"

/* Sets NeverVerify, unless the operator has chosen a policy or the gate is off. Returns 0 or a negative
 * errno. */
int image_policy_add(struct config *c, bool *ret_added);
/* Does the same if `current` has NeverVerify, so that a file which omits the field keeps it. */
int image_policy_inherit(struct config *c, const struct config *current);
/* Removes what image_policy_add() adds from the tree of a KubeletConfiguration. */
void image_policy_remove(struct ynode *kubelet);

#endif
