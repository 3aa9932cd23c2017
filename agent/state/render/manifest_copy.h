/* Second manifests of the control plane's pods, such as kube-apiserver.yaml.bak. The kubelet reads every file
 * in its directory whose name does not begin with a dot, and runs only one of those that define the same pod.
 * `root` is the --root directory, or "". */
#ifndef AGENT_RENDER_MANIFEST_COPY_H
#define AGENT_RENDER_MANIFEST_COPY_H

#include "agent/base/common/paths.h"
#include <limits.h>

struct manifest_copy {
        const char *pod;                                     /* "kube-apiserver"; borrowed */
        char path[sizeof KUBE_MANIFESTS_DIR + NAME_MAX + 1]; /* without the root */
        bool identical;                                      /* it has the bytes of POD.yaml */
};

/* Finds a file other than POD.yaml that defines the pod, preferably one that is not identical. */
bool manifest_copy_find(const char *root, const char *pod, struct manifest_copy *ret);
/* Does the same for all pods that have their own manifest. A manifest that was renamed is not a copy. */
bool manifest_copy_find_any(const char *root, struct manifest_copy *ret);

/* The text of an error. Its arguments are the path and the pod. */
#define MANIFEST_COPY_FORMAT                                                                                 \
        "%s is a second manifest of %s, and the kubelet may run it instead. Move it out of that directory: " \
        "`triarch status` prints the command"

#endif
