/* The live configuration of a cluster. After init, `kubeadm upgrade` and operators change versions,
 * images, arguments and names, but /etc/triarch/config.yaml stays as init wrote it. Joining nodes and
 * repeated runs of init therefore use the live values:
 *
 * - ClusterConfiguration and KubeletConfiguration come from the ConfigMaps kubeadm-config and
 *   kubelet-config, if this machine's API server responds.
 * - The Kubernetes and etcd versions are at least those of this machine's static pods, because the
 *   manifests are more accurate during an upgrade or while the API server is down. */
#ifndef AGENT_RENDER_LIVE_CONFIG_H
#define AGENT_RENDER_LIVE_CONFIG_H

#include "agent/state/render/values.h"

/* Returns 1 and sets *ret to a copy of `c` with the live values, or returns 0 and sets *ret to NULL if
 * nothing differs. Returns a negative errno with *e if the cluster uses something that this version of
 * triarch does not support. `ask_api` allows requests to this machine's API server. */
[[nodiscard]] int live_config(const struct config *c, const char *root, bool ask_api, struct config **ret,
                              struct error *e);
/* Does the same with the API client `k`, which may be NULL. */
struct kube;
[[nodiscard]] int live_config_by(const struct config *c, const char *root, struct kube *k,
                                 struct config **ret, struct error *e);

/* Prepares a run of init's phases. If this machine was upgraded after *c was written, replaces *c with the
 * live configuration, sets ctx->upgraded and prints a message. */
[[nodiscard]] int live_config_upgraded(struct phase_ctx *ctx, struct config **c, struct error *e);

/* Compares versions such as "v1.36.2" or "3.6.8-0" numerically. The result is that of strcmp(). */
int live_config_compare(const char *a, const char *b);
/* Tells whether two YAML texts are equal. An omitted field equals a zero value, because kubeadm writes
 * zeros into a KubeletConfiguration. Returns false if a text is not valid YAML. Pure. */
bool live_config_same(const char *a, size_t n_a, const char *b, size_t n_b);
/* Tells whether two configurations result in the same ConfigMaps kubeadm-config and kubelet-config. Returns
 * false if one cannot be rendered. */
bool live_config_same_maps(const struct config *a, const struct config *b);

#endif
