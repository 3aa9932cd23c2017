/* The control plane manifests that a rollout or a repair has hidden (STATIC_POD_HIDDEN_FORMAT). */
#ifndef AGENT_RENDER_HIDDEN_MANIFEST_H
#define AGENT_RENDER_HIDDEN_MANIFEST_H

#include "agent/base/common/error.h"
#include <limits.h>

/* Returns true if the pod's only manifest is a hidden one. Writes that file's path, without the root. */
bool hidden_manifest_find(const char *root, const char *pod, char out[PATH_MAX]);

#endif
