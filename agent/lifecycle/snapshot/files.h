/* The list of a master's files that a snapshot contains in addition to the etcd database: /etc/kubernetes
 * and /etc/triarch, the certificates directory, the kubelet's configuration, patches, the files that flags
 * and fields refer to (agent/state/render/named_files.h), most importantly the encryption keys, and the
 * configuration in the volumes of all static pods. The kubelet's own certificates
 * (/var/lib/kubelet/pki) are excluded: they belong to this machine only and are issued again. */
#ifndef AGENT_SNAPSHOT_FILES_H
#define AGENT_SNAPSHOT_FILES_H

#include "agent/base/config/settings.h"

struct snapshot_files {
        char **v; /* absolute paths without the root; no duplicates */
        size_t n, room;
        char encryption[PATH_MAX]; /* host path of --encryption-provider-config; "" if unset */
};
typedef void (*snapshot_warn_fn)(const char *path, const char *text);

/* Collects the files. Calls `warn` for each path that is omitted; `text` continues a sentence that begins
 * with the path. */
[[nodiscard]] int snapshot_files_find(const char *root, const struct config *c, snapshot_warn_fn warn,
                                      struct snapshot_files *ret, struct error *e);
void snapshot_files_done(struct snapshot_files *f);
/* Fails with -EAGAIN while a manifest is hidden for a restart, as snapshot_files_find() does. */
[[nodiscard]] int snapshot_files_check_restarts(const char *root, struct error *e);

struct static_pod;
/* Translates a path in the container to the host path, using the longest matching mount. Returns false if
 * no mount contains the path. */
bool snapshot_files_on_host(const struct static_pod *p, const char *path, char out[PATH_MAX]);

#endif
