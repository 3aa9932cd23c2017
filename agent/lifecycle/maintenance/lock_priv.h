/* Declarations shared by the files of the maintenance lock. */
#ifndef AGENT_MAINTENANCE_LOCK_PRIV_H
#define AGENT_MAINTENANCE_LOCK_PRIV_H

#include "agent/lifecycle/maintenance/lock.h"
#include "agent/lifecycle/maintenance/lock_rules.h"
#include <assert.h>
#include <string.h>

#define LOCK_S(s) ((s) * UINT64_C(1000000))

constexpr uint64_t LOCK_FRESH_US = LOCK_S(15); /* rule 6: maximum age of a probe at a stop */
/* Rule 4: the maximum age of the record's last write at a stop. */
constexpr uint64_t LOCK_CONFIRM_US = LOCK_S(60);
constexpr uint64_t LOCK_BEAT_US = LOCK_S(120);    /* heartbeat of a holder whose lock can be taken over */
constexpr uint64_t LOCK_SILENT_US = LOCK_S(600);  /* rule 4 */
constexpr uint64_t LOCK_SETTLE_US = LOCK_S(120);  /* rule 3 */
constexpr uint64_t LOCK_BRIEF_US = LOCK_S(2);     /* rule 3 */
constexpr uint64_t LOCK_GAP_US = LOCK_S(30);      /* maximum gap between two probes of one verification */
constexpr uint64_t LOCK_TIMEOUT_US = LOCK_S(900); /* until a pending verification becomes "unknown" */
constexpr uint64_t LOCK_LATER_US = LOCK_S(3600);  /* until an inconclusive step is retried */
constexpr uint64_t LOCK_SOON_US = LOCK_S(10);     /* probe interval during a step */
constexpr uint64_t LOCK_IDLE_US = LOCK_S(60);     /* probe interval outside a step */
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

/* Returns true if this master counts as down, and knows no other master, because of its own step. */
static inline bool lock_is_cut_off(const struct lock_facts *f) {
        return f->step.may_break_etcd && f->read == LOCK_RECORD_UNREAD && f->n_masters == 0;
}

/* lock.c: constructors for the actions. Each overwrites *a. */
void lock_wait(const struct lock_facts *f, struct lock_action *a, enum lock_why why, const char *whom);
/* Issues an action such as LOCK_ACT or LOCK_ROLL_BACK, which expires with this probe (rule 6). */
void lock_act(const struct lock_facts *f, struct lock_action *a, enum lock_do what);
/* Moves the journal to its next phase, and stores the highest record number seen with it. */
void lock_write_journal(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a,
                        enum lock_phase phase, enum lock_outcome outcome);

/* lock_record.c. Records a failed change. A ninth failure replaces the oldest, which the operator has seen
 * by then. */
void lock_record_add_failure(struct lock_record *r, const char *change, const char *node);
void lock_record_forget(struct lock_record *r, const char *change);

/* lock_hold.c, rule 4. */
/* Returns the reason why the record could not be read. */
enum lock_why lock_unread(const struct lock_facts *f, const char **whom);
/* Returns LOCK_WHY_NOTHING if the lock may be acquired now, or else the reason that blocks it. */
enum lock_why lock_why_unavailable(const struct lock_state *s, const struct lock_facts *f, const char **whom);
/* Writes the record with this master as the holder. `held` marks it as halted (rule 7). */
void lock_take(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a, bool held);
/* Keeps the lock during a step: writes a periodic heartbeat, and reacquires a lost lock. Returns true if
 * *a is such a write. */
bool lock_hold(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a, bool held);
/* Returns true if the lock was confirmed recently enough for a stop while this probe is valid. Otherwise
 * *a writes the record again. */
bool lock_confirmed(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
/* Publishes a change that failed here, regardless of who holds the lock. Returns false if there is nothing
 * to publish. */
bool lock_publish_failure(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
/* Releases the lock and publishes any failure. Returns false if there is nothing to write. */
bool lock_release(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
/* Returns true if this lock was released, but not by this master, which means that the operator
 * intervened. */
bool lock_cleared(const struct lock_state *s, const struct lock_facts *f);
/* Returns true if this master has acquired a lock that its journal does not know. The disk was then
 * reverted, and the journal describes a step that finished long ago. */
bool lock_is_old(const struct lock_state *s, const struct lock_facts *f);
/* Checks whether a reverted etcd blocks new steps, because *whom is unreachable or other masters may still
 * republish their state. Returns LOCK_WHY_NOTHING if etcd was not reverted, or if the wait is over. */
enum lock_why lock_lost(const struct lock_state *s, const struct lock_facts *f, const char **whom);

/* lock.c. Returns true if this master is in standby and the VIP has moved. Otherwise *a works toward that. */
bool lock_ensure_standby(const struct lock_state *s, const struct lock_facts *f, struct lock_action *a);

/* lock_rescue.c, rule 12. Returns true if etcd is or was full; *a then takes precedence over the current
 * phase. */
bool lock_rescue(struct lock_state *s, const struct lock_facts *f, struct lock_action *a);

/* lock_verify.c: the phases from LOCK_VERIFYING on. */
void lock_verifying(struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
void lock_rolling_back(struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
void lock_halted(struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
void lock_ending(struct lock_state *s, const struct lock_facts *f, struct lock_action *a);
/* Records whether this probe passed the verification. */
void lock_track_settle(struct lock_state *s, const struct lock_facts *f);
/* Returns true while a pending verification does not count as "unknown" yet. */
bool lock_within_timeout(const struct lock_state *s, const struct lock_facts *f);
bool lock_is_settled(const struct lock_state *s, const struct lock_facts *f);

/* Returns true if this is the only master, not counting witnesses. */
bool lock_serves_alone(const struct lock_facts *f);

#endif
