/* The server URL in a kubeconfig file, which changes with the control plane endpoint. */
#ifndef AGENT_RENDER_KUBECONFIG_SERVER_H
#define AGENT_RENDER_KUBECONFIG_SERVER_H

#include "agent/base/common/error.h"

/* Tests whether the current context connects to `url`. */
bool kubeconfig_server_is(const char *path, const char *url);
/* Replaces the URL if it is `old`, and preserves every other byte, because operators add contexts and
 * comments. Returns 0, or a negative errno with *e. */
[[nodiscard]] int kubeconfig_server_replace(const char *path, const char *old, const char *new,
                                            struct error *e);

#endif
