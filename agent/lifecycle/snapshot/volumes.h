/* The rules that decide which hostPath volumes of static pods belong in a snapshot. Pure functions. */
#ifndef AGENT_SNAPSHOT_VOLUMES_H
#define AGENT_SNAPSHOT_VOLUMES_H

#include "agent/state/render/static_pod.h"

enum volume_content {
        VOLUME_SYSTEM,        /* the operating system, the kubelet or the database provides it */
        VOLUME_TRANSIENT,     /* logs, sockets and temporary files: only the directory is needed */
        VOLUME_DATA,          /* the pod writes its state there, so a copy would be inconsistent */
        VOLUME_CONFIGURATION, /* saved */
};

/* Classifies a volume. `path` is the normalized v->host_path. `of_etcd` is true if the pod is the
 * cluster's etcd. */
enum volume_content snapshot_volume_content(const struct pod_volume *v, const char *path, bool of_etcd);
/* Tells whether a file in a saved volume is a log, such as a rotated audit log. */
bool snapshot_volume_is_log(const char *name);

#endif
