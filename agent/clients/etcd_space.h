/* How full the database of one member of etcd is. Pure.
 *
 * The file never shrinks by itself: what is deleted and compacted becomes free pages in it. The quota counts
 * the file. A member that reaches it raises the alarm NOSPACE, and all members then refuse every put. */
#ifndef AGENT_CLIENTS_ETCD_SPACE_H
#define AGENT_CLIENTS_ETCD_SPACE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define ETCD_SPACE_MAX (UINT64_C(1) << 50) /* of each number */

struct etcd_space {      /* bytes */
        uint64_t size;   /* of the file; 0: nothing is known */
        uint64_t in_use; /* as of its last writes: it may stay too high while nothing is written */
        uint64_t quota;  /* 0: it has none */
};

/* From etcd's /metrics: before 3.6 nothing else tells the quota. Zeros unless all three are there. */
struct etcd_space etcd_space_parse(const char *text, size_t size);
/* Tells from the same metrics whether the member is sending a snapshot, to a client or to another member. */
bool etcd_space_is_sending(const char *text, size_t size);

/* So far below the quota that the alarm may end. */
bool etcd_space_has_room(const struct etcd_space *s);
/* A defragmentation would free so much that it is worth blocking the member. */
bool etcd_space_is_wasted(const struct etcd_space *s);

/* {"name", "sizeBytes", "inUseBytes", "quotaBytes" (null: none), "warning"}. The warning is "", "file": near
 * the quota, and a defragmentation helps, or "data": near it, and none helps. A new reference. */
json_t *etcd_space_json(const char *name, const struct etcd_space *s);
/* Any one value out of etcd's metrics. `name` ends with a space. False: it is not there. */
bool etcd_gauge(const char *text, size_t size, const char *name, uint64_t *ret);

#endif
