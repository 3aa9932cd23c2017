/* Defragmentation of this machine's etcd member: when it is due, and how it runs. lock.h decides whether
 * it may run now. An external etcd is never defragmented. Blocking.
 *
 * The last attempt is stored in UPKEEP_DIR/defragment.json:
 *
 *      {"turn": ID as text, "at": SECONDS since 1970, "took": SECONDS, "revision": N, "room": true,
 *       "problem": ""} */
#ifndef AGENT_MAINTENANCE_DEFRAG_H
#define AGENT_MAINTENANCE_DEFRAG_H

#include "agent/lifecycle/maintenance/facts.h"

struct defrag_attempt {
        uint64_t lock_id;     /* the lock's ID; 0: during the NOSPACE alarm */
        int64_t at_s, took_s; /* at_s: when it finished; 0: there was no attempt */
        uint64_t revision;    /* the store's revision at that time */
        bool room;            /* the member had room afterwards */
        char problem[256];    /* "" if it succeeded or the process was killed */
};
struct defrag_attempt defrag_last(void);

/* Returns true if an automatic defragmentation is due, which is at most once a day. Pure. */
bool defrag_is_due(const struct etcd_space *s, const struct defrag_attempt *last, int64_t now_s);
/* Returns true if the last attempt during the alarm freed no room, and a retry is not useful yet. Pure. */
bool defrag_was_ineffective(const struct defrag_attempt *last, uint64_t revision, int64_t now_s);

/* Returns the step, with the current date in its change name. */
struct lock_due defrag_step(int64_t now_s);
/* Returns the effect of the defragmentation that the journal names. */
enum lock_effect defrag_effect(const struct lock_journal *j, const struct cluster_probe *p);
/* Returns true if the copy that etcd creates would not fit on its disk. *e says how much space is needed. */
[[nodiscard]] bool defrag_needs_disk(const struct config *c, const struct cluster_probe *p, struct error *e);

/* Tells whether this machine's member is sending a snapshot, whichever program asked for it. */
bool defrag_snapshot_runs(const struct facts_etcd *x);

/* Defragments; a leader with a large database first transfers its role. lock_id 0 means during the alarm, and
 * it then compacts first. It begins before until_us (CLOCK_BOOTTIME), or not at all and returns
 * LOCK_ERROR. */
[[nodiscard]] enum lock_result defrag_run(const struct config *c, const struct facts_etcd *x,
                                          const struct cluster_probe *p, uint64_t lock_id, uint64_t until_us,
                                          struct error *e);

#endif
