/* The files and file modes that a profile needs on a node (agent/base/config/profile.h). `root` is "" or the
 * --root directory. */
#ifndef AGENT_RENDER_PROFILE_H
#define AGENT_RENDER_PROFILE_H

#include "agent/base/config/context.h"

/* Returns the i-th policy file of a hardened master, or NULL past the end. */
const char *profile_file(size_t i);
/* Creates the policy files, as output_put_file() does. Does nothing for the default profile or on a witness.
 */
[[nodiscard]] int profile_files_put(struct phase_ctx *ctx, const char *phase, struct error *e);
/* Creates the missing policy files, and replaces the unchanged ones of an older release. Silent, for a
 * rollout. */
[[nodiscard]] int profile_files_prepare(const char *root, const struct config *c, struct error *e);

/* Makes the kubelet's existing settings readable only by root, as the hardened profile requires. */
[[nodiscard]] int profile_restrict_kubelet(const char *root, struct error *e);

/* Rejects signed kubelet certificates if kube-controller-manager has no key to sign them. */
[[nodiscard]] int profile_validate(const struct phase_ctx *ctx, struct error *e);
/* Fails if a flag or a patch, which only some nodes may have, contradicts the profile's choice of kubelet
 * certificates. `rendered` is this node's KubeletConfiguration. */
[[nodiscard]] int profile_validate_kubelet(const struct config *c, const char *rendered, struct error *e);

#endif
