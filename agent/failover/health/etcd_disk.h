/* The recent fsync time of the local etcd member, from two readings of its metrics. Unlike the duration of a
 * request, it does not depend on the other members. Pure. */
#ifndef AGENT_HEALTH_ETCD_DISK_H
#define AGENT_HEALTH_ETCD_DISK_H

#include <stddef.h>
#include <stdint.h>

struct etcd_disk {              /* starts zeroed */
        uint64_t sum_us, count; /* etcd's totals for its write-ahead log */
        uint64_t mean_us;       /* between the last two readings with different totals */
        uint64_t read_us, measured_us;
        bool leads;
        bool busy; /* with a snapshot or a defragmentation */
};

/* Records one response to GET /metrics. */
void etcd_disk_read(struct etcd_disk *d, const char *metrics, size_t size, uint64_t now_us);
/* Returns the time, rounded up, or 0 if there is no recent fsync. */
uint16_t etcd_disk_fsync_ms(const struct etcd_disk *d, uint64_t now_us);
/* Tells whether to read the metrics after a check of etcd's health that took `check_us`. */
bool etcd_disk_is_due(const struct etcd_disk *d, uint64_t check_us, uint64_t now_us);

#endif
