/* The check that the API server's authentication configuration admits the kubelet's probes, which carry no
 * credentials. Otherwise they fail with HTTP 401, and the kubelet kills the API server again and again. */
#ifndef AGENT_RENDER_ANONYMOUS_H
#define AGENT_RENDER_ANONYMOUS_H

#include "agent/state/render/static_pod.h"

struct file_set;
/* Checks the file behind --authentication-config against the pod's probes, if it is in `shared` (may be NULL)
 * or below `root`. Text that cannot be parsed passes: the API server reports that itself. */
int anonymous_check(const char *root, const struct file_set *shared, const struct static_pod *pod,
                    struct error *e);

#endif
