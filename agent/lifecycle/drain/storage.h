/* The storage on a node that is drained: the pods that may serve volumes, and the volumes that are still
 * mounted. Errors are as in kube.h. */
#ifndef AGENT_DRAIN_STORAGE_H
#define AGENT_DRAIN_STORAGE_H

#include "agent/lifecycle/drain/survey.h"
#include "agent/lifecycle/drain/table.h"

#define STORAGE_DRIVER_PATH "/plugins_registry" /* a CSI driver mounts this directory of the kubelet */

/* Check for the port of an NFS, SMB or iSCSI server, and for a namespace that any pod may be in. Pure. */
bool storage_is_port(json_int_t number);
bool storage_is_shared_namespace(const char *namespace);
/* Returns the name of a Pod's namespace if the pod is a CSI driver and the namespace is not shared with
 * applications, or else NULL. No object links a driver to the pods that hold its data. Pure. */
const char *storage_namespace_of(const json_t *pod);
/* Checks whether a Pod may serve other pods' volumes. A wrong guess only makes it stop later. Pure. */
bool storage_is_server(const json_t *pod, bool in_storage_namespace);
/* Adds the UIDs of the node's pods that may do so to the keys of `uids`. */
int storage_find_servers(struct kube *k, const char *node, struct survey_table *uids, struct error *e);

struct storage_kept {                /* the volumes of the pods that stay; initially zero */
        struct survey_table claims;  /* keys: NAMESPACE/NAME */
        struct survey_table volumes; /* keys: as in a Node's status.volumesInUse */
        size_t unnamed;              /* the volumes of in-tree drivers, which each have their own naming */
};
void storage_kept_done(struct storage_kept *kept);
/* The pods come first. The second function is a survey_volume_fn. Pure. */
void storage_keep_pod(struct storage_kept *kept, const struct survey_pod *pod);
int storage_keep_volume(void *kept, const struct survey_volume *volume);
/* Returns a volume that the node has in use although no pod needs it, or NULL. Pure. */
const char *storage_find_mounted(const struct storage_kept *kept, const struct survey_node *node);

#endif
