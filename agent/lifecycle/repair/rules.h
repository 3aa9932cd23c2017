/* The rules that decide whether this master's etcd member may be rebuilt from the other members. Pure. */
#ifndef AGENT_REPAIR_RULES_H
#define AGENT_REPAIR_RULES_H

#include "agent/lifecycle/maintenance/lock_record.h"
#include "agent/lifecycle/remove/membership.h"
#include "agent/lifecycle/repair/disk.h"
#include "agent/lifecycle/repair/journal.h"
#include "agent/machine/runtime/log_tail.h"

/* The free space that etcd needs beside its database: it preallocates two WAL files of 64 MB, and grows. */
enum { REPAIR_SPARE_BYTES = 256 << 20 };

enum repair_mode {
        REPAIR_BY_COMMAND,
        REPAIR_FORCED, /* needs no sign of damage */
        REPAIR_AUTOMATIC,
};

struct repair_facts {
        /* This machine. */
        const char *node;
        uint64_t id; /* its member ID when etcd last worked; 0: unknown */
        bool enabled, damaged;
        bool missing, other_cluster; /* two kinds of damage: no data, or data that fails the identity check */
        bool other_uid;              /* the latter, because the data has another cluster's UID */
        char last_error[LOG_TAIL_SIZE]; /* from etcd's log; for those two kinds, their description */
        struct disk disk;
        const char *stopped; /* the unit of the kubelet or the runtime, if someone has stopped it; or NULL */
        struct repair_journal journal;
        const char
                *missing_directory; /* the data directory, if it does not exist or its link leads nowhere */
        uint64_t free_bytes;
        unsigned minor; /* of its etcd version; 0: unknown */
        int64_t now_s, uptime_s;
        bool knows_masters; /* its list of the other masters is complete */

        /* The cluster, according to another member. Unknown unless members.agreed is set. */
        struct membership members;
        struct lock_record lock;
        uint64_t cluster, database_bytes;
        unsigned others_minor; /* the oldest etcd version among the other members */
        bool marked;           /* `master remove` has marked this master */
        bool paused;
};

enum repair_verdict {
        REPAIR_ALLOWED,
        REPAIR_HEALTHY,
        REPAIR_NO_SIGN,
        REPAIR_NO_MAJORITY,
        REPAIR_NOT_A_MEMBER,
        REPAIR_BLOCKED,       /* until the reason is fixed */
        REPAIR_NEEDS_COMMAND, /* only for REPAIR_AUTOMATIC */
};
/* Sets *why to the reason and the remedy, unless the repair is allowed. */
[[nodiscard]] enum repair_verdict repair_decide(const struct repair_facts *f, enum repair_mode mode,
                                                struct error *why);

const char *repair_damage_name(const struct repair_facts *f); /* "damaged", "missing" or "wrong" */
/* Returns the member that has this machine's name or node IP, or NULL. */
const struct membership_master *repair_own_member(const struct membership *all);
/* Returns true if an open repair has a new member that has the data, so that nothing needs to be removed. */
bool repair_has_new_member(const struct repair_facts *f);
/* Returns true if the member that an open repair was to replace works again. The repair then only ends. */
bool repair_has_healed(const struct repair_facts *f);

#endif
