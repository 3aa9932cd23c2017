/* Helpers for the phases that create objects in the cluster: the API client, and applying and reporting
 * objects. With --root the network is never used, so these phases do nothing, except in a dry run. */
#ifndef AGENT_INIT_PHASE_KUBE_H
#define AGENT_INIT_PHASE_KUBE_H

#include "agent/base/clients/kube_apply.h"
#include "agent/setup/init/phase.h"
#include "templates/objects.h"

/* Returns true if the phase has nothing to do: a tree under --root has no cluster. Returns false in a dry
 * run, which still prints what would be done. */
bool phase_kube_absent(const struct phase_ctx *ctx);

/* Opens a client with admin.conf to the local API server, because the VIP may not be up yet. Its
 * permissions come from kubeadm's binding of the group kubeadm:cluster-admins. If that is missing, it is
 * created only with ctx->binds_admins; otherwise the client has the identity of super-admin.conf. In a dry
 * run *ret is NULL and no request is sent. */
[[nodiscard]] int phase_kube_open(struct phase_ctx *ctx, struct kube **ret, struct error *e);

/* Applies objects to the cluster and reports each: "[upload-config] made ConfigMap
 * kube-system/kubeadm-config". If k is NULL (a dry run), prints the objects instead, without the data of
 * Secrets. */
[[nodiscard]] int phase_kube_put(struct phase_ctx *ctx, const char *phase, struct kube *k,
                                 const struct kube_text *t, struct error *e);
/* Calls phase_kube_put() on the output of render_objects(), in mode KUBE_OURS. */
[[nodiscard]] int phase_kube_apply(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                                   const struct tmpl_pair *pairs, struct error *e);

/* Creates the ClusterRoleBinding that lets this master's API server call the kubelets, if it is missing, as
 * it is in clusters created by older kubeadm versions. Does nothing under a root, in a dry run or on a
 * witness. */
[[nodiscard]] int phase_kubelet_access(struct phase_ctx *ctx, const char *phase, struct error *e);

/* Finishes a worker's join by adding the annotation that kubeadm expects on the Node. k uses the kubelet's
 * own credentials, which may modify that Node; a worker has no other credentials. */
[[nodiscard]] int phase_mark_worker(struct phase_ctx *ctx, struct kube *k, struct error *e);

void phase_kube_report(struct phase_ctx *ctx, const char *phase, enum kube_outcome outcome,
                       const char *object);

/* Render and parse the objects of the phases upload-config and addon, without applying or printing them. */
[[nodiscard]] int phase_upload_config_check(struct phase_ctx *ctx, struct error *e);
[[nodiscard]] int phase_addon_check(const struct phase_ctx *ctx, struct error *e);

#endif
