/* The signs of damaged data in etcd's log. Only the error that ended the process counts, and only if it is on
 * a list: a full disk, a missing permission or a wrong flag must never look like damage. */
#ifndef AGENT_REPAIR_DAMAGE_H
#define AGENT_REPAIR_DAMAGE_H

#include "agent/machine/runtime/log_tail.h"

/* Returns true if the log of one etcd container ends with a known sign. `line` receives its last error in
 * either case. Pure. */
bool damage_in_log(const char *log, size_t size, char line[LOG_TAIL_SIZE]);
/* Does the same for this machine's newest etcd container. Ignores a log from before this boot or the current
 * manifest, and one that is older than the kubelet's longest back-off. */
bool damage_find(const char *root, char line[LOG_TAIL_SIZE]);

#endif
