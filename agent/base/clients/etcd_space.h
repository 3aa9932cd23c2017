/* Database space usage of one etcd member. Pure.
 *
 * The database file never shrinks by itself: deleted and compacted data becomes free pages in it. The
 * quota applies to the file size. A member that reaches the quota raises the NOSPACE alarm, and all
 * members then reject every put. */
#ifndef AGENT_CLIENTS_ETCD_SPACE_H
#define AGENT_CLIENTS_ETCD_SPACE_H

#include <jansson.h>
#include <stdint.h>

constexpr uint64_t ETCD_SPACE_MAX = UINT64_C(1) << 50; /* upper limit for each value */

struct etcd_space {      /* bytes */
        uint64_t size;   /* file size; 0: unknown */
        uint64_t in_use; /* as of the last write, so it may stay too high while etcd is idle */
        uint64_t quota;  /* 0: no quota */
};

/* Parses etcd's /metrics, the only source of the quota before 3.6. Returns zeros unless all three values
 * are present. */
struct etcd_space etcd_space_parse(const char *text, size_t size);
/* Tests, from the same metrics, whether the member is sending a snapshot to a client or to another member. */
bool etcd_space_is_sending(const char *text, size_t size);

/* Tests whether the file is far enough below the quota for the alarm to be cleared. */
bool etcd_space_has_room(const struct etcd_space *s);
/* Tests whether the file is so close to the quota that the operator is warned. */
bool etcd_space_is_low(const struct etcd_space *s);
/* Tests whether a defragmentation would free enough space to justify blocking the member. */
bool etcd_space_is_wasted(const struct etcd_space *s);

/* Returns a new reference to {"name", "sizeBytes", "inUseBytes", "quotaBytes" (null: no quota),
 * "warning"}. The warning is "file" if the database is near the quota and a defragmentation would help,
 * "data" if it is near the quota and a defragmentation would not help, and "" otherwise. */
json_t *etcd_space_json(const char *name, const struct etcd_space *s);
/* Reads one value from etcd's metrics. `name` ends with a space. Returns false if the metric is absent. */
bool etcd_gauge(const char *text, size_t size, const char *name, uint64_t *ret);
/* Does the same for a value in seconds, and converts it to microseconds. */
bool etcd_gauge_us(const char *text, size_t size, const char *name, uint64_t *ret);

#endif
