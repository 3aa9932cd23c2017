/* A client for the local container runtime through the Kubernetes Container Runtime Interface (CRI,
 * package runtime.v1). It supports containerd 1.6 and later, and CRI-O 1.20 and later. Calls block, and
 * each thread needs its own client.
 *
 * Calls return 0, or a negative errno with the runtime's message and a remedy in *e (EXIT_FAILED). */
#ifndef AGENT_RUNTIME_CRI_H
#define AGENT_RUNTIME_CRI_H

#include "agent/base/common/error.h"
#include "agent/machine/runtime/registry_auth.h"
#include <stdint.h>

struct cri;
/* Creates a client without connecting. `uri` is "unix:///run/containerd/containerd.sock", or only the
 * path. `e` may be NULL. */
[[nodiscard]] int cri_new(const char *uri, struct cri **ret, struct error *e);
void cri_free(struct cri *c);
DEFINE_CLEANUP(struct cri *, cri_free)
/* Returns the path part of the URI. */
const char *cri_socket_path(const char *uri);

struct cri_version {
        char name[64], version[64]; /* "containerd", "1.6.20" */
        char api[32];               /* "v1" */
};
[[nodiscard]] int cri_version(struct cri *c, struct cri_version *ret, struct error *e);

struct cri_status {
        bool runtime_ready, network_ready;
        char runtime_message[512], network_message[512];
        /* containerd's effective settings, or "" if not reported. containerd 2.0 and later omit the image
         * and registry settings, and CRI-O reports none. */
        char sandbox_image[512], registry_dirs[1024]; /* registry_dirs is colon-separated */
        char default_runtime[64], cgroup_driver[16];  /* its driver: "systemd" or "cgroupfs" */
        char cni_bin_dirs[1024];                      /* colon-separated */
};
[[nodiscard]] int cri_status(struct cri *c, struct cri_status *ret, struct error *e);
/* Tests whether the runtime uses the systemd cgroup driver. Returns -EOPNOTSUPP without setting *e if the
 * runtime lacks RuntimeConfig, which was added in containerd 2.0 and CRI-O 1.28. In that case the kubelet
 * cannot query it either, and uses its own cgroupDriver. */
[[nodiscard]] int cri_cgroup_systemd(struct cri *c, bool *ret, struct error *e);

struct cri_image {
        char id[128]; /* "sha256:...", the digest of the image configuration */
};
/* Returns 1 if the image is present, or 0 if not. */
[[nodiscard]] int cri_image_status(struct cri *c, const char *image, struct cri_image *ret, struct error *e);
/* Pulls the image, even if it is present. `auth` may be NULL. Returns -ENOENT if none of the registries
 * has the image, -EACCES if a registry requires other credentials, or -EKEYREJECTED if its certificate is
 * rejected. After other errors, a retry may succeed. */
[[nodiscard]] int cri_pull(struct cri *c, const char *image, const struct registry_auth *auth,
                           unsigned timeout_s, struct error *e);
/* Reads the directory in which the runtime stores images. Returns -ENODATA if the runtime does not report
 * it. */
[[nodiscard]] int cri_image_directory(struct cri *c, char ret[PATH_MAX], struct error *e);

#endif
