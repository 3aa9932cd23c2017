/* The snapshot that each master makes of itself every day (triarch-snapshot.timer), and its sealed copy in
 * the directory that the configuration names. */
#ifndef AGENT_SNAPSHOT_DAILY_H
#define AGENT_SNAPSHOT_DAILY_H

#include "agent/snapshot/save.h"

enum {
        SNAPSHOT_KEPT = 7,
        SNAPSHOT_FREE = 20, /* % of the file system: the kubelet removes images and pods at less than 15 */
        SNAPSHOT_FREE_COPY = 5, /* where the copies go */
};

/* One that was made, "" where there is none. */
struct snapshot_day {
        char file[PATH_MAX], copy[PATH_MAX];
        struct snapshot_verdict verdict;
};
/* 1: made. 0: this machine has no etcd of its own, *ret_why says it. Negative with *e; ret->file tells
 * whether the copy alone has failed. */
int snapshot_daily(const char *root, const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                   const char **ret_why, struct error *e);
/* One more among them, without a copy. No old one gives way to it. 0, or negative with *e. */
int snapshot_extra(const char *root, const struct config *c, snapshot_warn_fn warn, struct snapshot_day *ret,
                   struct error *e);

#endif
