/* Between the files of the turn. */
#ifndef AGENT_MAINTENANCE_LOCK_PRIV_H
#define AGENT_MAINTENANCE_LOCK_PRIV_H

#include "agent/maintenance/lock.h"
#include "agent/maintenance/lock_rules.h"
#include <string.h>

#define LOCK_S(s) ((s)*UINT64_C(1000000))

#define LOCK_FRESH_US   LOCK_S(15)   /* rule 6: a look, when something stops */
#define LOCK_CONFIRM_US LOCK_S(60)   /* rule 4: the last write of the record, when something stops */
#define LOCK_BEAT_US    LOCK_S(120)  /* between two writes of a holder who may be taken for silent */
#define LOCK_SILENT_US  LOCK_S(600)  /* rule 4 */
#define LOCK_SETTLE_US  LOCK_S(120)  /* rule 3 */
#define LOCK_GAP_US     LOCK_S(30)   /* longest time between two looks of the same proof */
#define LOCK_TIMEOUT_US LOCK_S(900)  /* until missing proof is "unknown" */
#define LOCK_LATER_US   LOCK_S(3600) /* until what came to nothing is tried again */
#define LOCK_SOON_US    LOCK_S(10)   /* until the next look in the middle of a step */
#define LOCK_IDLE_US    LOCK_S(60)   /* and outside of one */
enum { LOCK_TRIES = 3 };

static inline bool lock_same(const char *a, const char *b) {
        return strcmp(a, b) == 0;
}
static inline void lock_copy(char *out, size_t size, const char *text) {
        size_t n = 0;

        for (; n + 1 < size && text[n]; n++)
                out[n] = text[n];
        out[n] = '\0';
}

/* lock.c: the actions. Each overwrites *a. */
void lock_wait(const struct lock_facts *f, struct lock_action *a, enum lock_why why, const char *whom);
/* ACT or TAKE_BACK, as long as this look counts (rule 6). */
void lock_act(const struct lock_facts *f, struct lock_action *a, enum lock_do what);
/* The journal's next phase. What the record says of other turns goes along. */
void lock_write_journal(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a,
                        enum lock_phase phase, enum lock_outcome outcome);

/* lock_record.c. Of nine changes that were refuted the oldest is forgotten: by then a person has seen it. */
void lock_record_refute(struct lock_record *r, const char *change, const char *node);
void lock_record_forget(struct lock_record *r, const char *change);

/* lock_hold.c, rule 4. */
bool lock_mine(const struct lock_state *t, const struct lock_facts *f); /* by the record as it was read */
/* Why the record was not read. */
enum lock_why lock_unread(const struct lock_facts *f, const char **whom);
/* May the turn be taken now? LOCK_WHY_NOTHING, or what stands against it. */
enum lock_why lock_free(const struct lock_state *t, const struct lock_facts *f, const char **whom);
/* Write the record as ours; held: as rule 7 says. */
void lock_take(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a, bool held);
/* In the middle of a step the holder writes now and then, and takes again what was lost. True: *a does so. */
bool lock_hold(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a, bool held);
/* Confirmed so lately that something may stop as long as this look counts? Else *a writes it again. */
bool lock_confirmed(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
/* Tell the others what was refuted here, whoever has the turn. False: there is nothing to tell. */
bool lock_publish_failure(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
/* Clear it, and tell that. False: there is nothing to write. */
bool lock_release(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
/* This turn was cleared, and not by this master: a person has looked. */
bool lock_cleared(const struct lock_state *t, const struct lock_facts *f);
/* This master has taken a turn that its journal does not know: the disk was set back, and the journal speaks
 * of a step that has long ended. */
bool lock_is_old(const struct lock_state *t, const struct lock_facts *f);
/* etcd was set back: *whom is not heard, or others may still tell something again. LOCK_WHY_NOTHING: it was
 * not, or all is told. */
enum lock_why lock_lost(const struct lock_state *t, const struct lock_facts *f, const char **whom);

/* lock.c: on standby, and the address gone? Else *a sees to it. */
bool lock_ensure_standby(const struct lock_state *t, const struct lock_facts *f, struct lock_action *a);

/* lock_rescue.c, rule 12. True: etcd is full, or was; *a goes before whatever the phase would do. */
bool lock_rescue(struct lock_state *t, const struct lock_facts *f, struct lock_action *a);

/* lock_verify.c: the phases from PROVING on. */
void lock_verifying(struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
void lock_rolling_back(struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
void lock_halted(struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
void lock_ending(struct lock_state *t, const struct lock_facts *f, struct lock_action *a);
/* Notes whether this look has proof. */
void lock_track_settle(struct lock_state *t, const struct lock_facts *f);
/* Missing proof is not "unknown" yet. */
bool lock_within_timeout(const struct lock_state *t, const struct lock_facts *f);
bool lock_is_settled(const struct lock_state *t, const struct lock_facts *f);

/* This is the only master, witnesses aside. */
bool lock_serves_alone(const struct lock_facts *f);

#endif
