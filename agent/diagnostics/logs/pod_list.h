/* The log files of a static pod on this machine. The kubelet keeps them in
 * PODLOGS/kube-system_NAME-NODE_UID/NAME/: N.log for the container after N restarts, and N.log.TIME or
 * N.log.TIME.gz after a rotation. The copies that a rollback kept (keep.h) are listed too. */
#ifndef AGENT_LOGS_POD_LIST_H
#define AGENT_LOGS_POD_LIST_H

#include "agent/diagnostics/logs/query.h"

struct pod_log {
        char *path;
        const char *name; /* the last part of the path */
        char uid[64];     /* of the pod; "" for a kept copy */
};

struct pod_list { /* each pod's files from oldest to newest, and then the kept copies */
        struct pod_log *v;
        size_t n;
};

/* Finds PODLOGS below `root`: the kubelet's podLogsDir, or /var/log/pods. */
void pod_logs_dir(const char *root, char out[PATH_MAX]);
/* Lists the files of the pod `name`. A directory that cannot be read gets a note. Returns 0 or -ENOMEM. */
int pod_list_load(const char *root, const char *logs_dir, const char *name, struct pod_list *ret,
                  struct log_notes *notes);
/* Tells whether the file after file i is of the same container, so that a line can span both. */
bool pod_list_continues(const struct pod_list *l, size_t i);
void pod_list_done(struct pod_list *l);

#endif
