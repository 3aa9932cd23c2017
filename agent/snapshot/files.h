/* Which files of a master belong into a snapshot, beside etcd's data: /etc/kubernetes and /etc/triarch, the
 * certificates wherever they lie, the kubelet's configuration, patches, the files that flags and
 * fields name (agent/render/named_files.h), above all the encryption keys, and the configuration in the
 * volumes of all static pods (volumes.h). What the kubelet has for itself
 * (/var/lib/kubelet/pki) is this machine's alone, and made again. */
#ifndef AGENT_SNAPSHOT_FILES_H
#define AGENT_SNAPSHOT_FILES_H

#include "agent/config/settings.h"

struct snapshot_files {
        char **v; /* absolute paths without the root, each once */
        size_t n, room;
        char encryption[PATH_MAX]; /* what --encryption-provider-config is on this machine; "": not given */
};
typedef void (*snapshot_warn_fn)(const char *path, const char *text);

/* warn: what lies there and is left out. */
int snapshot_files_find(const char *root, const struct config *c, snapshot_warn_fn warn,
                        struct snapshot_files *ret, struct error *e);
void snapshot_files_done(struct snapshot_files *f);

struct static_pod;
/* The container's path as this machine has it: by the longest mount that holds it. False: none does. */
bool snapshot_files_on_host(const struct static_pod *p, const char *path, char out[PATH_MAX]);

#endif
