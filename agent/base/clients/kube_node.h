/* A node's labels, taints and annotations, as kubeadm sets them on a master. */
#ifndef AGENT_CLIENTS_KUBE_NODE_H
#define AGENT_CLIENTS_KUBE_NODE_H

#include "agent/base/clients/kube_apply.h"
#include "agent/base/config/settings.h"

#define KUBE_NODE_SOCKET "kubeadm.alpha.kubernetes.io/cri-socket"

struct kube_node_marks {             /* borrowed */
        const char *const *labels;   /* NULL-terminated label names; the values are empty */
        const struct taints *taints; /* NULL: none */
        const char *cri_socket;      /* annotation KUBE_NODE_SOCKET; NULL: none */
};

/* Adds the missing labels, taints and annotation, and keeps all others. Waits for the Node, because its
 * kubelet may not have registered it yet, and returns -ENOENT after wait_ms. Server-side apply is not
 * used, because the taints are one atomic list that the node controllers also change. Instead, the patch
 * is conditional on the resourceVersion and is retried on a conflict. */
[[nodiscard]] int kube_node_mark(struct kube *k, const char *name, const struct kube_node_marks *marks,
                                 unsigned wait_ms, enum kube_outcome *ret_outcome, struct error *e);

/* Builds the patch (application/merge-patch+json) for a Node object from the API server. *ret is NULL if
 * nothing is missing. Returns 0, -EBADMSG if the object is not a Node, or -ENOMEM. Pure. */
int kube_node_patch(const json_t *node, const struct kube_node_marks *marks, json_t **ret);

#endif
