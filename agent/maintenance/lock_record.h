/* The turn as the masters agree on it: one key in etcd that says who may stop something (rule 4). It is
 * written by compare-and-set only and never deleted: a free turn is a record without a node, which still
 * tells what was refuted, and by its number whether etcd was set back. Pure. */
#ifndef AGENT_MAINTENANCE_LOCK_RECORD_H
#define AGENT_MAINTENANCE_LOCK_RECORD_H

#include "agent/base/node_name.h"
#include <stdbool.h>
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

/* What a step may stop: the worst of it. Rule 5 has a budget for each. */
enum lock_stops {
        LOCK_STOPS_NOTHING,     /* a file that its reader takes up by itself */
        LOCK_STOPS_CONTROLLERS, /* controller-manager or scheduler */
        LOCK_STOPS_APISERVER,
        LOCK_STOPS_ETCD, /* and with it this master's API server */
        LOCK_STOPS_MACHINE,
};
const char *lock_stops_word(enum lock_stops s); /* "apiserver" */

struct lock_record {
        uint64_t number;           /* one more with each turn that is taken; 0: there is no record yet */
        char node[NODE_NAME_SIZE]; /* "": nobody has the turn */
        uint64_t id;               /* random, of this turn; of a free one: of the last */
        char boot[LOCK_BOOT];      /* of the holder when it took the turn */
        char step[LOCK_WORD];      /* for people: a later release may know more steps */
        enum lock_stops stops;
        int64_t since_s; /* by the holder's clock: for people, nothing is decided by it */
        bool held;       /* rule 7: taking back failed, and nobody takes the turn over */
        struct lock_failure {
                char change[LOCK_CHANGE], node[NODE_NAME_SIZE];
        } refuted[LOCK_FAILURES_MAX]; /* S4: these changes begin on no other master */
        size_t n_failures;
};

/* The value of LOCK_KEY, a JSON object of format 1. 0; -EBADMSG: no such record; -EPROTO: of a format that
 * only a later release knows. Unknown fields are passed over; unknown `stops` count as the machine. */
int lock_record_parse(const char *text, size_t size, struct lock_record *ret);
/* Into out, NUL-terminated. Its length, or -ENOMEM. LOCK_RECORD_MAX is enough for each record. */
int lock_record_render(const struct lock_record *r, char *out, size_t size);

/* Who refuted this change; NULL: nobody. */
const char *lock_record_failure(const struct lock_record *r, const char *change);
/* A person has looked and takes the turn from `node`, which is dead, or stands by after a failure
 * (`maintenance end --node`). `seen` is that of this machine's journal. -ENOENT: that node does not have it.
 */
int lock_record_clear(struct lock_record *r, const char *node, uint64_t seen);
/* That master was removed: its turn is free, and what it has refuted holds nobody back. False: the record
 * does not name it. */
bool lock_record_drop(struct lock_record *r, const char *node);

#endif
