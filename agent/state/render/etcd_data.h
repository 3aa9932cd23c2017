/* The presence of this master's etcd data, and the flag that keeps an etcd without data from creating a new
 * cluster. The first master's manifest lacks that flag, as with kubeadm, because its etcd must create the
 * cluster once. */
#ifndef AGENT_RENDER_ETCD_DATA_H
#define AGENT_RENDER_ETCD_DATA_H

#include "agent/state/render/static_pod.h"

#define ETCD_GUARD_FLAG "--initial-cluster-state=existing"

struct etcd_dirs { /* on the host, without the root */
        char data[PATH_MAX], wal[PATH_MAX];
};
/* Returns false if the pod does not keep its data in a hostPath volume. */
bool etcd_data_dirs(const struct static_pod *pod, struct etcd_dirs *ret);
/* Tells whether this machine's etcd has ever worked as a member. `triarch reset` removes the evidence. */
bool etcd_data_existed(const char *root);
/* Tells whether the member has had data, and has no write-ahead log now. That is how etcd decides whether to
 * bootstrap. A directory that cannot be read does not count as empty. */
bool etcd_data_is_missing(const char *root, const struct etcd_dirs *dirs);
/* Does the same with the directories of this machine's manifest. */
bool etcd_data_find_missing(const char *root, struct etcd_dirs *ret);

/* Tells whether the pod has ETCD_GUARD_FLAG. */
bool etcd_pod_is_guarded(const struct static_pod *pod);
/* Returns the manifest with ETCD_GUARD_FLAG where the template puts it. The result is malloc'ed, or NULL
 * unless --initial-cluster is a list item on a line of its own. Pure. */
char *etcd_manifest_guarded(const char *text);

#endif
