/* The update of containerd, runc and the CNI plugins to those of a bundle. It replaces only the files that
 * triarch installed, and leaves a component alone if the operator has replaced one of its files. Calls return
 * a negative errno with *e on failure. */
#ifndef AGENT_BUNDLE_RUNTIME_UPDATE_H
#define AGENT_BUNDLE_RUNTIME_UPDATE_H

#include "agent/base/config/context.h"
#include "agent/machine/bundle/node_fetch.h"

/* Tests whether triarch installed any of the components on this machine. */
bool runtime_update_applies(const char *root);

/* Gets the manifest of the bundle `id` into the machine's store, with the files that an update needs. Returns
 * their number. */
[[nodiscard]] int runtime_update_fetch(const struct node_sources *from, const char *id,
                                       const struct str_list *bundle_keys, struct error *e);
/* Replaces the files with those of the stored bundle `id`, and adds each to ctx->checkpoint. Restarts
 * nothing. Returns the number of files. */
[[nodiscard]] int runtime_update_put(const struct phase_ctx *ctx, const char *id, struct error *e);
/* Verifies that the restarted runtime can start a pod, and that the plugins run. */
[[nodiscard]] int runtime_update_verify(const struct config *c, struct error *e);

#endif
