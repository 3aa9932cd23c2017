/* The service that keeps an etcd member that has lost its data from creating a new, empty cluster.
 *
 * The lasting protection is ETCD_GUARD_FLAG in the manifest. Adding it restarts etcd, which one or two
 * masters cannot do without an outage. The service therefore adds it only when that costs nothing: at boot,
 * before the kubelet starts, or as soon as the data is gone. Until then it sleeps on inotify and the
 * mount table. */
#ifndef AGENT_REPAIR_GUARD_H
#define AGENT_REPAIR_GUARD_H

#include "agent/base/common/error.h"

/* Runs triarch-etcd-guard.service. Returns 0 once there is nothing to watch, or a negative errno with *e if
 * the manifest needs the flag and cannot be changed. */
[[nodiscard]] int etcd_guard_run(struct error *e);

#endif
