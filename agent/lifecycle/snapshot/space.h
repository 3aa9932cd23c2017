/* The disk space that a master's own snapshots may use. They usually share a file system with etcd and with
 * the kubelet, whose image garbage collection keeps a busy disk between 80% and 85% full. */
#ifndef AGENT_SNAPSHOT_SPACE_H
#define AGENT_SNAPSHOT_SPACE_H

#include <stdint.h>

enum { SNAPSHOT_FREE_PERCENT = 5 }; /* stays free on any file system, also on that of the copies */

struct snapshot_disk { /* in bytes */
        uint64_t size, available;
        uint64_t etcd_needs; /* 0: etcd's data is on another file system */
};
struct snapshot_limits {      /* free bytes */
        uint64_t reserve;     /* a new snapshot must leave this much */
        uint64_t comfortable; /* with less, fewer old snapshots are kept */
};
/* Computes the limits from the text of the kubelet's configuration, which may be NULL. A snapshot crosses no
 * eviction threshold, but one that the disk has crossed already does not prevent it. Pure. */
struct snapshot_limits snapshot_limits(const struct snapshot_disk *disk, const char *kubelet_config);

#endif
