#include "agent/state/render/hidden_manifest.h"
#include "agent/base/common/paths.h"
#include "agent/base/common/rootpath.h"
#include "agent/state/render/static_pod.h"

#define SHOWN_FORMAT KUBE_MANIFESTS_DIR "/%s.yaml"

bool hidden_manifest_find(const char *root, const char *pod, char out[PATH_MAX]) {
        char shown[PATH_MAX];

        snprintf(shown, sizeof shown, SHOWN_FORMAT, pod);
        snprintf(out, PATH_MAX, STATIC_POD_HIDDEN_FORMAT, pod);
        return root_has(root, out) && !root_has(root, shown);
}
