/* The pods that may serve volumes, and the volumes that are still mounted, for a drain and for the shutdown
 * of a node or of the cluster. Pure. */
#ifndef AGENT_DRAIN_STORAGE_H
#define AGENT_DRAIN_STORAGE_H

#include "agent/lifecycle/drain/survey.h"
#include "agent/lifecycle/drain/table.h"

struct storage_traits {         /* of one pod, as far as the caller can see them; initially zero */
        bool driver, host_path; /* it mounts the directory in which CSI drivers register; any of the host */
        bool served;            /* it mounts a volume that another pod may serve */
        bool port;              /* it has that of an NFS, SMB or iSCSI server */
        bool beside_driver;     /* a driver has its namespace: see storage_has_namespace() */
};
bool storage_is_driver_path(const char *path);
/* Checks the member `key` of each element of an array of ports. */
bool storage_has_port(const json_t *ports, const char *key);
/* Notes an element of a Pod's spec.volumes. A claim counts as served, unless the caller knows better. */
void storage_note_volume(struct storage_traits *t, const json_t *volume, bool has_local_claim);
/* Returns all traits but `beside_driver`, for a survey with these fields. */
#define STORAGE_POD_FIELDS                                                                                   \
        SURVEY_POD_FIELDS("hostPath{path} csi{} nfs{} iscsi{} rbd{} cephfs{}",                               \
                          "containers{ports{containerPort}}", "")
struct storage_traits storage_traits_of(const struct survey_pod *pod);
/* Checks whether the pod is a driver whose namespace is not shared with applications. No object links a
 * driver to the pods that hold its data, such as Longhorn's engines, but they are usually in that namespace.
 */
bool storage_has_namespace(struct storage_traits t, const char *namespace);

enum storage_role { /* in the order of their certainty */
                    STORAGE_NONE,
                    STORAGE_POSSIBLE,    /* only a directory of the host suggests that it serves volumes */
                    STORAGE_BACKEND,     /* it seems to belong to a driver */
                    STORAGE_FILE_SERVER, /* it serves a volume that another pod may serve to it */
                    STORAGE_SERVER,      /* a driver, or any other file server */
};
enum storage_role storage_role_of(struct storage_traits t);

struct storage_kept {                /* the volumes of the pods that stay; initially zero */
        struct survey_table claims;  /* keys: NAMESPACE/NAME */
        struct survey_table volumes; /* keys: as in a Node's status.volumesInUse */
        size_t unnamed;              /* the volumes of in-tree drivers, which each have their own naming */
};
void storage_kept_done(struct storage_kept *kept);
/* The pods come first. The second function is a survey_volume_fn. */
void storage_keep_pod(struct storage_kept *kept, const struct survey_pod *pod);
int storage_keep_volume(void *kept, const struct survey_volume *volume);
/* Returns a volume that the node has in use although no pod needs it, or NULL. */
const char *storage_find_mounted(const struct storage_kept *kept, const struct survey_node *node);

#endif
