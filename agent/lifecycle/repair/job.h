/* The repair of this master's etcd member. As in a replacement, the member is removed and a learner is added
 * and promoted, under the maintenance lock. The machine keeps its name, keys, Node and vote for the VIP.
 * Calls block, and return 0 or a negative errno with *e. */
#ifndef AGENT_REPAIR_JOB_H
#define AGENT_REPAIR_JOB_H

#include "agent/lifecycle/remove/removal.h"
#include "agent/lifecycle/repair/rules.h"

struct repair {
        struct config *config; /* borrowed and resolved */
        const char *via;       /* the master to ask; NULL: any */

        struct repair_facts facts;
        struct removal cluster; /* its client uses `endpoint`, which is another master's */
        char endpoint[CONFIG_URL_SIZE];
        char data_dir[PATH_MAX], wal_dir[PATH_MAX]; /* wal_dir: "" without --wal-dir */
};

/* Returns true if this machine's files show damage or an open repair. Fills only those facts. */
bool repair_is_needed(struct repair_facts *ret);
/* Returns the value for repair_facts.stopped. */
const char *repair_stopped_unit(const struct config *c);
/* Collects all facts without changing anything. Fails if no repair could work on this machine. */
[[nodiscard]] int repair_probe(struct repair *x, struct error *e);
/* Decides, and then begins or completes a repair. Prints its progress to standard output. */
[[nodiscard]] int repair_run(struct repair *x, enum repair_mode mode, struct error *e);
/* Starts triarch-repair.service if a repair is enabled and needed. Call it repeatedly with the same *due_us,
 * which is initially 0. */
void repair_wake(uint64_t *due_us);

#endif
