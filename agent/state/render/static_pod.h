/* A static pod on this machine, as its manifest defines it. It shows what actually runs, regardless of who
 * last wrote the file (init, `kubeadm upgrade`, a patch or an operator). The configuration is not
 * consulted. */
#ifndef AGENT_RENDER_STATIC_POD_H
#define AGENT_RENDER_STATIC_POD_H

#include "agent/base/common/yaml.h"

struct static_pod {
        struct ydocs docs;
        const struct ynode *container; /* the first container; points into docs */
};
/* Where a pod's manifest is while a rollout restarts the pod. The kubelet ignores names that begin with a
 * dot. */
#define STATIC_POD_HIDDEN_FORMAT KUBE_MANIFESTS_DIR "/.%s.yaml.restarting"

/* Loads the manifest of a pod such as "kube-apiserver", also while it is hidden. Returns -ENOENT, without
 * setting *e, if there is no such manifest. Returns another errno with *e if it is unreadable or not a pod.
 * `e` may be NULL. */
[[nodiscard]] int static_pod_load(const char *root, const char *name, struct static_pod *ret,
                                  struct error *e);
/* Does the same for a manifest in memory. `file` identifies it in messages. `e` may be NULL. */
[[nodiscard]] int static_pod_parse(const char *text, size_t size, const char *file, struct static_pod *ret,
                                   struct error *e);
void static_pod_done(struct static_pod *p);
/* Returns the value of the last "--flag=VALUE", or NULL. The result is borrowed, as in the functions
 * below. */
const char *static_pod_flag(const struct static_pod *p, const char *flag);
/* Gets the i-th word of the command. For "--NAME=VALUE", writes NAME to `name` and returns VALUE. For any
 * other word, writes "" and returns the word. Returns NULL past the end. */
const char *static_pod_nth(const struct static_pod *p, size_t i, char name[64]);
/* Returns the port of the liveness probe, or 0 if there is no HTTP liveness probe. */
unsigned static_pod_probe_port(const struct static_pod *p);
/* Returns the path of the liveness probe, or NULL if there is no HTTP liveness probe. */
const char *static_pod_liveness(const struct static_pod *p);

enum pod_mount {
        POD_MOUNT_NONE,      /* no volume contains the path */
        POD_MOUNT_OTHER,     /* a volume that is not a hostPath */
        POD_MOUNT_FILE,      /* the path is the mount point itself */
        POD_MOUNT_DIRECTORY, /* the path is below the mount point */
};
/* Translates a path in the container to the host, by the longest mount that contains it. `out` is set for the
 * last two results. */
enum pod_mount static_pod_host_path(const struct static_pod *p, const char *path, char out[PATH_MAX]);

struct pod_volume { /* borrowed; "" for unset fields */
        const char *name, *host_path, *type;
        bool writable; /* for any container of the pod */
};
/* Gets the i-th volume. Returns false past the end. */
bool static_pod_volume(const struct static_pod *p, size_t i, struct pod_volume *ret);

struct static_pod_image {
        char repository[256]; /* "registry.k8s.io", without the last path component */
        char tag[128];        /* "v1.36.2", "3.6.8-0" */
};
/* Splits the pod's image into repository and tag. Returns -EINVAL if it has no tag (only a digest, or an
 * implicit "latest"). */
int static_pod_image(const struct static_pod *p, struct static_pod_image *ret);
int static_pod_image_split(const char *image, struct static_pod_image *ret);

#endif
