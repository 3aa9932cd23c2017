/* The discovery of the pods that others depend on: admission webhooks and storage systems. */
#ifndef AGENT_SHUTDOWN_PROVIDERS_H
#define AGENT_SHUTDOWN_PROVIDERS_H

#include "agent/base/clients/kube.h"

struct shutdown_providers {         /* initially zero; sets, as the keys of objects */
        json_t *webhooks, *storage; /* pod UIDs */
        json_t *local_claims;       /* NAMESPACE/NAME of the claims whose volume needs no pod */
};
void shutdown_providers_done(struct shutdown_providers *p);

/* Replaces *p, and prints a warning for a webhook that is down. `pods` is the array of all Pods. Errors are
 * as in agent/base/clients/kube.h. */
int shutdown_providers_find(struct shutdown_providers *p, struct kube *k, const json_t *pods,
                            struct error *e);

/* Adds the host of a volume's NFS, SMB or iSCSI server, if it has one, to the keys of `servers`. Pure. */
int shutdown_servers_add(json_t *servers, const json_t *volume, struct error *e);
/* Checks whether one of those hosts is an address or a DNS name of the Service. Pure. */
bool shutdown_servers_have(json_t *servers, const json_t *service);

struct shutdown_mounts {
        bool claim, host_path;
        bool served; /* a volume that another pod may serve */
};
/* Finds the kinds of volumes that a Pod has. Pure. */
struct shutdown_mounts shutdown_mounts_of(const struct shutdown_providers *p, const json_t *pod);

#endif
