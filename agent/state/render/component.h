/* The liveness URLs of kube-controller-manager and kube-scheduler. They are read from the manifests, so
 * they reflect extraArgs, patches and manual edits. These components serve self-signed certificates. */
#ifndef AGENT_RENDER_COMPONENT_H
#define AGENT_RENDER_COMPONENT_H

#include "agent/base/common/error.h"

/* The components, in the order in which kubeadm waits for them. */
enum { COMPONENT_CONTROLLER_MANAGER, COMPONENT_SCHEDULER, COMPONENTS };
enum { COMPONENT_URL_SIZE = 320 };

const char *component_name(unsigned component); /* "kube-scheduler" */
/* Writes the component's liveness URL to `out` and returns 1. Returns 0 if this machine has no such pod or
 * the pod does not listen, or a negative errno with *e if the manifest is not a valid pod. */
[[nodiscard]] int component_url(const char *root, unsigned component, char out[COMPONENT_URL_SIZE],
                                struct error *e);

#endif
