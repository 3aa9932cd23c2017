/* What the phases that make objects in the cluster share: who asks, and how objects are put and reported.
 * Under a root nothing is asked of the network: these phases do nothing there, but on a dry run. */
#ifndef AGENT_INIT_PHASE_KUBE_H
#define AGENT_INIT_PHASE_KUBE_H

#include "agent/clients/kube_apply.h"
#include "agent/init/phase.h"
#include "templates/objects.h"

/* A tree has no cluster: nothing is to be done for it, unless it is to be said what would be. */
bool phase_kube_absent(const struct phase_ctx *ctx);

/* A client as admin.conf, at this machine's own API server (the virtual address need not be there yet). Its
 * rights are kubeadm's binding of the group kubeadm:cluster-admins, which is made with super-admin.conf when
 * it is missing. On a dry run *ret is NULL, and nothing is asked. */
int phase_kube_open(struct phase_ctx *ctx, struct kube **ret, struct error *e);

/* Objects to the cluster: "[upload-config] made ConfigMap kube-system/kubeadm-config". k NULL (a dry run):
 * they are printed, the data of Secrets left out. */
int phase_kube_put(struct phase_ctx *ctx, const char *phase, struct kube *k, const struct kube_text *t,
                   struct error *e);
/* The same with what phase_render_objects() gives, KUBE_OURS. */
int phase_kube_apply(struct phase_ctx *ctx, const char *phase, struct kube *k, const char *name,
                     const struct tmpl_pair *pairs, struct error *e);

/* Creates the ClusterRoleBinding that lets this master's API server call the kubelets, if it is missing, as
 * it is in clusters created by older kubeadm versions. Does nothing under a root, in a dry run or on a
 * witness. */
int phase_kubelet_access(struct phase_ctx *ctx, const char *phase, struct error *e);

/* The end of a worker's join: what its kubeadm wants to find at its node. k: with the kubelet's own
 * credentials, which may change that node; a worker has no others. */
int phase_mark_worker(struct phase_ctx *ctx, struct kube *k, struct error *e);

void phase_kube_report(struct phase_ctx *ctx, const char *phase, enum kube_outcome outcome,
                       const char *object);

#endif
