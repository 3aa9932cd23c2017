/* Edits of a worker's kubelet files. They keep what only this worker has, such as the result of a kubeadm
 * patch, so they work whoever wrote the files. Pure. */
#ifndef AGENT_NODE_KUBELET_H
#define AGENT_NODE_KUBELET_H

#include "agent/base/common/error.h"

#define KUBELET_CONFIG_FILE "/var/lib/kubelet/config.yaml"
#define KUBELET_FLAGS_FILE  "/var/lib/kubelet/kubeadm-flags.env"

enum { KUBELET_KEPT = 200 };
struct kubelet_merge {
        const char *old, *new;   /* the cluster's KubeletConfiguration; `old` is NULL if it is unknown */
        const char *live;        /* the worker's file */
        const char *flags;       /* its kubeadm-flags.env; may be NULL */
        bool small;              /* it cannot spare the default memory reserve */
        bool enforces;           /* a flag or drop-in would turn that reserve into a hard limit */
        char kept[KUBELET_KEPT]; /* output: the fields in which the worker's own value overrides a change */
};
/* Applies the differences between `old` and `new` wherever the file still has the old value, or none.
 * *ret is malloc'ed, or NULL if the file needs no change. Returns 0, or a negative errno with *e. */
[[nodiscard]] int kubelet_config_merge(struct kubelet_merge *m, char **ret, struct error *e);

/* Removes from kubeadm-flags.env the flags that kubeadm or triarch wrote and that `version` rejects. *ret is
 * malloc'ed, or NULL if there are none. Returns 0 or -ENOMEM. */
int kubelet_flags_upgrade(const char *flags, const char *version, char **ret);

/* Finds the runtime's socket in the two files, either of which may be NULL. The default is containerd's. */
enum { KUBELET_SOCKET = 256 };
const char *kubelet_cri_socket(const char *config, const char *flags, char out[KUBELET_SOCKET]);

struct kubelet_tls {
        char client_ca[PATH_MAX]; /* "" if it is not set */
        char crt[PATH_MAX];       /* the serving certificate, unless the kubelet requests it */
        bool requests;            /* serverTLSBootstrap */
};
/* Finds these settings in the two files, either of which may be NULL. */
void kubelet_tls_of(const char *config, const char *flags, struct kubelet_tls *ret);

#endif
