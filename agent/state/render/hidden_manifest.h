/* The control plane manifests that a rollout or a repair has hidden (STATIC_POD_HIDDEN_FORMAT). */
#ifndef AGENT_RENDER_HIDDEN_MANIFEST_H
#define AGENT_RENDER_HIDDEN_MANIFEST_H

#include "agent/base/common/error.h"
#include <limits.h>
#include <stdbool.h>

/* Returns true if the pod's only manifest is a hidden one. Writes that file's path, without the root. */
bool hidden_manifest_find(const char *root, const char *pod, char out[PATH_MAX]);
/* Hides a manifest from the kubelet. A missing one is not an error. `e` may be NULL. */
int hidden_manifest_hide(const char *pod, struct error *e);
/* Puts a hidden manifest back, durably. A manifest that the operator has written in the meantime is kept,
 * and the hidden one is deleted. */
int hidden_manifest_restore(const char *root, const char *pod, struct error *e);

#endif
