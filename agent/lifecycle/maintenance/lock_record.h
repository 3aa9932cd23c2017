/* The lock record: one key in etcd that says which master may stop something (rule 4). It is written only
 * by compare-and-set and is never deleted. A free lock is a record without a node. That record still lists
 * the failed changes, and its number shows whether etcd was reverted. Pure. */
#ifndef AGENT_MAINTENANCE_LOCK_RECORD_H
#define AGENT_MAINTENANCE_LOCK_RECORD_H

#include "agent/base/common/node_name.h"
#include <stddef.h>
#include <stdint.h>

#define LOCK_KEY "/triarch/upkeep/turn"

enum {
        LOCK_BOOT = 40, /* as in /proc/sys/kernel/random/boot_id */
        LOCK_WORD = 32,
        LOCK_CHANGE = 96,
        LOCK_FAILURES_MAX = 8,
        LOCK_RECORD_MAX = 8 * 1024,
};

/* The most disruptive thing that a step may stop. Rule 5 has a budget for each value. */
enum lock_stops {
        LOCK_STOPS_NOTHING,     /* a file that its reader reloads automatically */
        LOCK_STOPS_CONTROLLERS, /* controller-manager or scheduler */
        LOCK_STOPS_APISERVER,
        LOCK_STOPS_ETCD, /* also stops this master's API server */
        LOCK_STOPS_MACHINE,
};
const char *lock_stops_word(enum lock_stops s); /* for example "apiserver" */

struct lock_record {
        uint64_t number;           /* incremented by each acquisition; 0: no record exists yet */
        char node[NODE_NAME_SIZE]; /* the holder; "" if the lock is free */
        uint64_t id;               /* random ID of this acquisition, or of the last one if free */
        char boot[LOCK_BOOT];      /* the holder's boot ID when it acquired the lock */
        char step[LOCK_WORD];      /* for display; a newer release may know more steps */
        enum lock_stops stops;
        int64_t since_s; /* by the holder's clock; for display only */
        bool held;       /* rule 7: the rollback failed, and no master may take the lock over */
        struct lock_failure {
                char change[LOCK_CHANGE], node[NODE_NAME_SIZE];
        } failures[LOCK_FAILURES_MAX]; /* S4: these changes begin on no other master */
        size_t n_failures;
};

/* Parses the value of LOCK_KEY, a JSON object of format 1. Returns 0, -EBADMSG if the text is not a valid
 * record, or -EPROTO if only a newer release knows its format. Unknown fields are ignored, and an unknown
 * `stops` counts as the machine. */
int lock_record_parse(const char *text, size_t size, struct lock_record *ret);
/* Writes the record to `out`, NUL-terminated. Returns its length, or -ENOMEM. LOCK_RECORD_MAX is enough
 * for any record. */
int lock_record_render(const struct lock_record *r, char *out, size_t size);

/* Returns the master on which this change failed, or NULL. */
const char *lock_record_failure(const struct lock_record *r, const char *change);
/* Releases, at the operator's request (`maintenance end --node`), the lock of `node`, which is dead or
 * halted. `seen` comes from this machine's journal. Returns -ENOENT if that node does not hold the lock. */
int lock_record_clear(struct lock_record *r, const char *node, uint64_t seen);
/* Drops a removed master from the record: its lock is released, and its failures no longer block other
 * masters. Returns false if the record does not name it. */
bool lock_record_drop(struct lock_record *r, const char *node);

#endif
