/* The check that the API server's authentication configuration admits the kubelet's probes, which carry no
 * credentials. Otherwise they fail with HTTP 401, and the kubelet kills the API server again and again. */
#ifndef AGENT_RENDER_ANONYMOUS_H
#define AGENT_RENDER_ANONYMOUS_H

#include "agent/state/render/static_pod.h"

/* Checks the text of an AuthenticationConfiguration against the pod's probes. `file` names it in the message.
 * Text that cannot be parsed passes: the API server reports that itself. Pure. */
int anonymous_check_text(const struct static_pod *pod, const char *file, const char *text, size_t size,
                         struct error *e);
/* Does the same for the file behind --authentication-config, if it is in `shared` (may be NULL) or below
 * `root`. */
struct file_set;
int anonymous_check(const char *root, const struct file_set *shared, const struct static_pod *pod,
                    struct error *e);

#endif
