/* The rules for which snapshots to keep, on the master and in the directory of the copies. Pure.
 *
 * The rules count the days (UTC) that have a daily snapshot, not files or ages. So neither repeated runs, nor
 * a month without power, nor a jump of the clock can erase the history. Only good snapshots count, and a
 * failed one displaces only other failed ones. */
#ifndef AGENT_SNAPSHOT_RETENTION_H
#define AGENT_SNAPSHOT_RETENTION_H

#include "agent/lifecycle/snapshot/store.h"

enum {
        SNAPSHOT_KEPT_DAYS = 7,
        SNAPSHOT_KEPT_UPGRADE_DAYS = 30,
        SNAPSHOT_KEPT_SHUTDOWN = 2, /* files */
        SNAPSHOT_KEPT_FAILED = 3,   /* files of all series */
};

/* Sets the worth of each snapshot, given that one of the series `adding` is saved at `now_s` with this grade.
 * The list must be newest first, and lack that new snapshot. Sorts it into the order of deletion. */
void snapshot_retention_rank(struct snapshot_list *l, enum snapshot_series adding, enum snapshot_grade grade,
                             int64_t now_s);
/* Pins the newest good snapshot of a ranked list too, for as long as the new one is not complete. */
void snapshot_retention_pin_newest(struct snapshot_list *l, int64_t now_s);
/* Returns how many snapshots of a ranked list to delete: the expired ones, and more until `excess` bytes are
 * free. Those that fit into `allowance` bytes stay, because deleting small ones gains nothing. */
size_t snapshot_retention_surplus(const struct snapshot_list *l, int64_t excess, uint64_t allowance);

#endif
