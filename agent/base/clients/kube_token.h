/* Kubernetes bootstrap tokens, as `kubeadm token create` creates them. They are Secrets in kube-system
 * that a new node uses to request its kubelet certificate and to verify cluster-info. */
#ifndef AGENT_CLIENTS_KUBE_TOKEN_H
#define AGENT_CLIENTS_KUBE_TOKEN_H

#include "agent/base/clients/kube_apply.h"
#include "agent/base/config/settings.h"

#define KUBE_TOKEN_GROUP "system:bootstrappers:kubeadm:default-node-token"

struct kube_token {                    /* borrowed */
        const char *token;             /* "abcdef.0123456789abcdef" (pki_token_generate()); a secret */
        const char *description;       /* NULL: none */
        int64_t expires_s;             /* Unix time; 0: never */
        const struct str_list *usages; /* "signing", "authentication"; NULL or empty: both */
        const struct str_list *groups; /* NULL or empty: KUBE_TOKEN_GROUP */
};

/* Renders the Secret as YAML. The result is malloc'ed and secret. Returns -EINVAL if the token is
 * malformed or a usage is unknown. */
[[nodiscard]] int kube_token_render(const struct kube_token *t, char **ret, size_t *ret_size,
                                    struct error *e);

/* Creates the token in the cluster. If the same token already exists, it is left unchanged, including its
 * expiration. Returns -EEXIST if a different token has the same ID. */
[[nodiscard]] int kube_bootstrap_token_put(struct kube *k, const struct kube_token *t,
                                           enum kube_outcome *ret_outcome, struct error *e);

#endif
