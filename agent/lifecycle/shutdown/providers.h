/* The discovery of the pods that others depend on: admission webhooks and storage systems. */
#ifndef AGENT_SHUTDOWN_PROVIDERS_H
#define AGENT_SHUTDOWN_PROVIDERS_H

#include "agent/lifecycle/shutdown/pods.h"

/* The fields of a volume that this module reads, as in kube_filter.h. */
#define SHUTDOWN_VOLUME_FIELDS                                                                               \
        "persistentVolumeClaim{claimName} hostPath{path} nfs{server} iscsi{targetPortal} "                   \
        "csi{volumeAttributes{server source}} ephemeral{} rbd{} cephfs{}"

struct shutdown_providers {               /* initially zero; sets, as the keys of objects */
        json_t *webhooks, *storage;       /* pod UIDs */
        json_t *local_claims;             /* NAMESPACE/NAME of the claims whose volume needs no pod */
        json_t *servers, *inline_servers; /* the hosts that PersistentVolumes and started pods name */
};
void shutdown_providers_done(struct shutdown_providers *p);

/* The discovery has three steps. Errors are as in agent/base/clients/kube.h.
 *
 * Replaces *p with all that does not depend on the pods, and prints a warning for a webhook that is down. */
[[nodiscard]] int shutdown_providers_begin(struct shutdown_providers *p, struct kube *k, struct error *e);
/* Sets `mounts` and `has_claim` from the Pod, and notes the servers of its volumes. Returns 0 or -ENOMEM.
 * Pure. */
int shutdown_providers_inspect(struct shutdown_providers *p, struct shutdown_pod *pod, const json_t *object);
/* Fills p->storage, once all pods are inspected. */
[[nodiscard]] int shutdown_providers_finish(struct shutdown_providers *p, struct kube *k,
                                            struct shutdown_pods pods, struct error *e);

/* Adds the host of a volume's NFS, SMB or iSCSI server, if it has one, to the keys of `servers`. Pure. */
[[nodiscard]] int shutdown_servers_add(json_t *servers, const json_t *volume, struct error *e);
/* Checks whether one of those hosts is an address or a DNS name of the Service. Pure. */
bool shutdown_servers_have(json_t *servers, const json_t *service);

#endif
