/* Keeps this machine's member of etcd from filling up: when it is defragmented, and how. Whether it may be
 * now is said by lock.h. An external etcd is left alone. Blocking.
 *
 * The last try is in UPKEEP_DIR/defragment.json:
 *
 *      {"turn": ID as text, "at": SECONDS since 1970, "took": SECONDS, "revision": N, "room": true,
 *       "problem": ""} */
#ifndef AGENT_MAINTENANCE_DEFRAG_H
#define AGENT_MAINTENANCE_DEFRAG_H

#include "agent/maintenance/facts.h"

struct defrag_attempt {
        uint64_t lock_state;  /* id; 0: under the alarm */
        int64_t at_s, took_s; /* at_s: when it ended, 0: there was none */
        uint64_t revision;    /* of the store then */
        bool room;            /* the member had some afterwards */
        char problem[256];    /* "": etcd has done it, or the process was killed */
};
struct defrag_attempt defrag_last(void);

/* Pure: is a defragmentation due by itself? Once a day at most. */
bool defrag_is_due(const struct etcd_space *s, const struct defrag_attempt *last, int64_t now_s);
/* Pure, under the alarm: the last one has made no room, and another is not worth it yet. */
bool defrag_was_ineffective(const struct defrag_attempt *last, uint64_t revision, int64_t now_s);

/* The step, as it is called today. */
struct lock_due defrag_step(int64_t now_s);
/* Of the defragmentation that the journal names. */
enum lock_effect defrag_effect(const struct lock_journal *j, const struct cluster_probe *l);
/* Would the copy that etcd makes not fit on its disk? *e says what is needed. */
bool defrag_lacks_disk(const struct config *c, const struct cluster_probe *l, struct error *e);

/* Tells whether this machine's member is sending a snapshot, whichever program asked for it. */
bool defrag_snapshot_runs(const struct upkeep_etcd *x);

/* Hands the leadership away, and defragments. turn 0: under the alarm; then it compacts first. Begins before
 * until_us (CLOCK_BOOTTIME), or not at all: LOCK_ERROR. */
enum lock_result defrag_run(const struct config *c, const struct upkeep_etcd *x,
                            const struct cluster_probe *l, uint64_t lock_state, uint64_t until_us,
                            struct error *e);

#endif
