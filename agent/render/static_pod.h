/* A static pod of this machine as its manifest has it: what runs, whoever wrote that last (init, `kubeadm
 * upgrade`, a patch, an operator). No configuration is looked at. */
#ifndef AGENT_RENDER_STATIC_POD_H
#define AGENT_RENDER_STATIC_POD_H

#include "agent/base/yaml.h"

struct static_pod {
        struct ydocs docs;
        const struct ynode *container; /* the first; within docs */
};
/* `name`: "kube-apiserver". -ENOENT without *e: there is no such manifest; others with *e: it is no pod. */
int static_pod_load(const char *root, const char *name, struct static_pod *ret, struct error *e);
/* The same from memory; `file` stands for it in messages. */
int static_pod_parse(const char *text, size_t size, const char *file, struct static_pod *ret,
                     struct error *e);
void static_pod_done(struct static_pod *p);
/* The value of the last "--flag=VALUE"; NULL: not given. Borrowed, as what follows. */
const char *static_pod_flag(const struct static_pod *p, const char *flag);
/* The i-th word of the command: of "--NAME=VALUE" the name into `name`, and the value; of others "" and the
 * word. NULL past the end. */
const char *static_pod_nth(const struct static_pod *p, size_t i, char name[64]);
/* The port that the kubelet asks whether it lives; 0: it does not ask by HTTP. */
unsigned static_pod_probe_port(const struct static_pod *p);
/* The path at which the kubelet asks whether it lives; NULL: it does not ask by HTTP. */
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

struct pod_volume { /* borrowed; "" for what is not given */
        const char *name, *host_path, *type;
        bool writable; /* for any container of the pod */
};
/* Gets the i-th volume. Returns false past the end. */
bool static_pod_volume(const struct static_pod *p, size_t i, struct pod_volume *ret);

struct static_pod_image {
        char repository[256]; /* "registry.k8s.io", without the last part */
        char tag[128];        /* "v1.36.2", "3.6.8-0" */
};
/* -EINVAL: it has no tag (a digest alone, or the newest). */
int static_pod_image(const struct static_pod *p, struct static_pod_image *ret);
int static_pod_image_split(const char *image, struct static_pod_image *ret);

#endif
