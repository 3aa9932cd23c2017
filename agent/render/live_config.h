/* What the cluster has by now. `kubeadm upgrade` and people change versions, images, arguments and names
 * after init, and /etc/triarch/config.yaml stays as init had it. What is sent to joiners, and what a second
 * run makes, follows what is in force:
 *
 * - ClusterConfiguration and KubeletConfiguration are those of the ConfigMaps kubeadm-config and
 *   kubelet-config, when this machine's API server answers;
 * - Kubernetes and etcd are at least as new as this machine's static pods, for in the middle of an upgrade,
 *   or while the API server is down, these know better. */
#ifndef AGENT_RENDER_LIVE_CONFIG_H
#define AGENT_RENDER_LIVE_CONFIG_H

#include "agent/render/values.h"

/* 1: *ret is a configuration like `c` with what is in force; 0: nothing differs, *ret is NULL. Negative with
 * *e: the cluster has what this version of triarch does not know. ask_api: this machine's API server may be
 * asked. */
int live_config(const struct config *c, const char *root, bool ask_api, struct config **ret, struct error *e);
/* The same by this API server; NULL: none. */
struct kube;
int live_config_by(const struct config *c, const char *root, struct kube *k, struct config **ret,
                   struct error *e);

/* For a run of init's phases. When this machine was upgraded since *c was written: *c becomes what is in
 * force, and ctx->upgraded is set; says so. */
int live_config_upgraded(struct phase_ctx *ctx, struct config **c, struct error *e);

/* Compare "v1.36.2", "3.6.8-0": below 0, 0, above 0, by their numbers. */
int live_config_compare(const char *a, const char *b);
/* Pure. The same but for fields that one of them leaves out and the other has as zero, as kubeadm writes a
 * KubeletConfiguration. False also when one is no YAML. */
bool live_config_same(const char *a, size_t n_a, const char *b, size_t n_b);

#endif
