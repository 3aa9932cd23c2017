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

struct space_try {
        uint64_t turn;        /* id; 0: under the alarm */
        int64_t at_s, took_s; /* at_s: when it ended, 0: there was none */
        uint64_t revision;    /* of the store then */
        bool room;            /* the member had some afterwards */
        char problem[256];    /* "": etcd has done it, or the process was killed */
};
struct space_try space_last(void);

/* Pure: is a defragmentation due by itself? Once a day at most. */
bool space_is_due(const struct etcd_space *s, const struct space_try *last, int64_t now_s);
/* Pure, under the alarm: the last one has made no room, and another is not worth it yet. */
bool space_in_vain(const struct space_try *last, uint64_t revision, int64_t now_s);

/* The step, as it is called today. */
struct turn_due space_step(int64_t now_s);
/* Of the defragmentation that the journal names. */
enum turn_effect space_effect(const struct turn_journal *j, const struct look *l);
/* Would the copy that etcd makes not fit on its disk? *e says what is needed. */
bool space_no_disk(const struct config *c, const struct look *l, struct error *e);

/* Tells whether this machine's member is sending a snapshot, whichever program asked for it. */
bool space_snapshot_runs(const struct upkeep_etcd *x);

/* Hands the leadership away, and defragments. turn 0: under the alarm; then it compacts first. Begins before
 * until_us (CLOCK_BOOTTIME), or not at all: TURN_FAILS. */
enum turn_result space_defragment(const struct config *c, const struct upkeep_etcd *x, const struct look *l,
                                  uint64_t turn, uint64_t until_us, struct error *e);

#endif
