/* Between the files of the turn. */
#ifndef AGENT_MAINTENANCE_LOCK_PRIV_H
#define AGENT_MAINTENANCE_LOCK_PRIV_H

#include "agent/maintenance/lock.h"
#include "agent/maintenance/lock_rules.h"
#include <string.h>

#define TURN_S(s) ((s)*UINT64_C(1000000))

#define TURN_FRESH_US    TURN_S(15)   /* rule 6: a look, when something stops */
#define TURN_CONFIRM_US  TURN_S(60)   /* rule 4: the last write of the record, when something stops */
#define TURN_BEAT_US     TURN_S(120)  /* between two writes of a holder who may be taken for silent */
#define TURN_SILENT_US   TURN_S(600)  /* rule 4 */
#define TURN_STEADY_US   TURN_S(120)  /* rule 3 */
#define TURN_GAP_US      TURN_S(30)   /* longest time between two looks of the same proof */
#define TURN_PATIENCE_US TURN_S(900)  /* until missing proof is "unknown" */
#define TURN_LATER_US    TURN_S(3600) /* until what came to nothing is tried again */
#define TURN_SOON_US     TURN_S(10)   /* until the next look in the middle of a step */
#define TURN_IDLE_US     TURN_S(60)   /* and outside of one */
enum { TURN_TRIES = 3 };

static inline bool turn_same(const char *a, const char *b) {
        return strcmp(a, b) == 0;
}
static inline void turn_copy(char *out, size_t size, const char *text) {
        size_t n = 0;

        for (; n + 1 < size && text[n]; n++)
                out[n] = text[n];
        out[n] = '\0';
}

/* lock.c: the actions. Each overwrites *a. */
void turn_wait(const struct turn_facts *f, struct turn_action *a, enum turn_why why, const char *whom);
/* ACT or TAKE_BACK, as long as this look counts (rule 6). */
void turn_act(const struct turn_facts *f, struct turn_action *a, enum turn_do what);
/* The journal's next phase. What the record says of other turns goes along. */
void turn_keep(const struct turn *t, const struct turn_facts *f, struct turn_action *a, enum turn_phase phase,
               enum turn_outcome outcome);

/* lock_record.c. Of nine changes that were refuted the oldest is forgotten: by then a person has seen it. */
void turn_record_refute(struct turn_record *r, const char *change, const char *node);
void turn_record_forget(struct turn_record *r, const char *change);

/* lock_hold.c, rule 4. */
bool turn_mine(const struct turn *t, const struct turn_facts *f); /* by the record as it was read */
/* Why the record was not read. */
enum turn_why turn_unread(const struct turn_facts *f, const char **whom);
/* May the turn be taken now? TURN_WHY_NOTHING, or what stands against it. */
enum turn_why turn_free(const struct turn *t, const struct turn_facts *f, const char **whom);
/* Write the record as ours; held: as rule 7 says. */
void turn_take(const struct turn *t, const struct turn_facts *f, struct turn_action *a, bool held);
/* In the middle of a step the holder writes now and then, and takes again what was lost. True: *a does so. */
bool turn_hold(const struct turn *t, const struct turn_facts *f, struct turn_action *a, bool held);
/* Confirmed so lately that something may stop as long as this look counts? Else *a writes it again. */
bool turn_confirmed(const struct turn *t, const struct turn_facts *f, struct turn_action *a);
/* Tell the others what was refuted here, whoever has the turn. False: there is nothing to tell. */
bool turn_tell(const struct turn *t, const struct turn_facts *f, struct turn_action *a);
/* Clear it, and tell that. False: there is nothing to write. */
bool turn_release(const struct turn *t, const struct turn_facts *f, struct turn_action *a);
/* This turn was cleared, and not by this master: a person has looked. */
bool turn_cleared(const struct turn *t, const struct turn_facts *f);
/* This master has taken a turn that its journal does not know: the disk was set back, and the journal speaks
 * of a step that has long ended. */
bool turn_is_old(const struct turn *t, const struct turn_facts *f);
/* etcd was set back: *whom is not heard, or others may still tell something again. TURN_WHY_NOTHING: it was
 * not, or all is told. */
enum turn_why turn_lost(const struct turn *t, const struct turn_facts *f, const char **whom);

/* lock.c: on standby, and the address gone? Else *a sees to it. */
bool turn_stands_by(const struct turn *t, const struct turn_facts *f, struct turn_action *a);

/* lock_rescue.c, rule 12. True: etcd is full, or was; *a goes before whatever the phase would do. */
bool turn_rescue(struct turn *t, const struct turn_facts *f, struct turn_action *a);

/* lock_verify.c: the phases from PROVING on. */
void turn_proving(struct turn *t, const struct turn_facts *f, struct turn_action *a);
void turn_taking_back(struct turn *t, const struct turn_facts *f, struct turn_action *a);
void turn_holding(struct turn *t, const struct turn_facts *f, struct turn_action *a);
void turn_ending(struct turn *t, const struct turn_facts *f, struct turn_action *a);
/* Notes whether this look has proof. */
void turn_steady(struct turn *t, const struct turn_facts *f);
/* Missing proof is not "unknown" yet. */
bool turn_patient(const struct turn *t, const struct turn_facts *f);
bool turn_is_steady(const struct turn *t, const struct turn_facts *f);

/* This is the only master, witnesses aside. */
bool turn_serves_alone(const struct turn_facts *f);

#endif
