/* The journal of this master's last repair, in UPKEEP_DIR/repair.json. It is the evidence that this machine
 * left etcd for a repair and may add itself again. The progress is derived from etcd's member list.
 *
 *   {"open": bool, "cluster", "damaged", "member": 16 hex digits, "began": Unix time, "attempts": N} */
#ifndef AGENT_REPAIR_JOURNAL_H
#define AGENT_REPAIR_JOURNAL_H

#include "agent/base/common/error.h"
#include <stdint.h>

struct repair_journal {
        bool open;                 /* the repair is not complete */
        uint64_t cluster, damaged; /* etcd's cluster ID, and the ID of the damaged member */
        uint64_t member; /* this machine's newest member ID; 0 while that member is being replaced */
        int64_t began_s, attempts;
};

/* *ret is all zero if there has been no repair. */
[[nodiscard]] int repair_journal_load(struct repair_journal *ret, struct error *e);
[[nodiscard]] int repair_journal_store(const struct repair_journal *j, struct error *e);
void repair_journal_remove(const char *root);
/* Tells whether a repair has begun and is not complete. An unreadable journal counts as none. */
bool repair_is_open(void);

#endif
