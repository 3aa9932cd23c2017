/* The rules by which the encryption of Secrets changes. Pure. Change a rule only together with a simulation
 * that supports the change: `tests/run sim/key`.
 *
 * Claims:
 *
 *   K2  No provider encrypts before the API servers of all listed masters accept it.
 *   K3  Every API server can read every Secret in etcd, including old revisions. Every snapshot contains the
 *       keys for its data.
 *   K4  No key appears unencrypted in etcd.
 *
 * A change has up to three stages. Each is one generation, so the rollout restarts, verifies and rolls back
 * the API servers as it does for any flag.
 *
 *   read    The new provider is accepted. Masters fetch its key before any of them changes.
 *   write   The new provider is active.
 *   close   One master rewrites the Secrets and compacts etcd. Then only the new provider is accepted, and
 *           each etcd member is defragmented.
 *
 * A rollback returns to the stage before, which can read all that was written meanwhile. Every other
 * generation, including that of `config undo`, keeps the state as it is. */
#ifndef AGENT_KEYS_RULES_H
#define AGENT_KEYS_RULES_H

#include "agent/base/config/key_state.h"

/* In the product, KEY_RULE(NAME) is the constant true. With KEY_SWITCHES, which only tests define, it checks
 * the test's mask. Columns: name, and what happens without the rule. */
#define KEY_RULES(X)                                                                                         \
        X(READ, "a new provider becomes active without a read stage")                                        \
        X(PREVIOUS, "the write stage accepts only the new provider")                                         \
        X(AGREE, "a stage begins although a master has missed the stage before")                             \
        X(REWRITE, "a provider is dropped without rewriting the Secrets")                                    \
        X(COMPACT, "a provider is dropped while old revisions need it")                                      \
        X(KEEP, "an undo or an old configuration file brings back its keys")                                 \
        X(JOIN, "a master joins with the state from the time of its enrollment")                             \
        X(RECOVER, "a recovery ignores which providers the data needs")                                      \
        X(ENVELOPE, "keys travel through etcd as plain text")

#define KEY_RULE_NAME(name, without) KEY_RULE_##name,
enum key_rule { KEY_RULES(KEY_RULE_NAME) KEY_N_RULES };

#ifdef KEY_SWITCHES
extern uint64_t key_rules_off; /* one bit per enum key_rule; defined by the test */
#define KEY_RULE(name) (!(key_rules_off >> KEY_RULE_##name & 1))
#else
#define KEY_RULE(name) true
#endif

enum key_request { KEY_ENABLE, KEY_ROTATE, KEY_DISABLE };
/* Finds the provider that the request leads to. Returns false if it needs a new key. */
bool key_goal(const struct key_state *now, enum key_request request, struct key_id *ret);
/* Returns true if a change from `now` to the provider `goal` fulfills the request. */
bool key_continues(const struct key_state *now, struct key_id goal, enum key_request request);

enum { KEY_STAGES = 3 };
/* Computes the states on the way to `goal` as the only provider. Returns their number, or -E2BIG if a state
 * would have too many providers. */
int key_stages(const struct key_state *now, struct key_id goal, struct key_state out[KEY_STAGES]);
/* Returns the state of a generation that is not a stage, and whose source had the state `given`. */
struct key_state key_kept(const struct key_state *now, const struct key_state *given);
/* Returns true if `to` no longer accepts a provider of `from`. */
bool key_drops(const struct key_state *from, const struct key_state *to);
/* Returns true if a master whose API server has the state `runs` lets the stage begin. */
bool key_may_begin(const struct key_state *runs, const struct key_state *from, const struct key_state *to);
/* Returns true if a machine that enrolled with the state `own` may become a master now. `wanted` is the state
 * of the desired generation, or else `current`. A stage that has passed all masters would miss the machine,
 * and its key would be lost with those masters. */
bool key_may_join(const struct key_state *own, const struct key_state *current,
                  const struct key_state *wanted);

/* What one master must do before a provider is dropped. A process that has lost its memory starts again. */
enum key_purge { KEY_PURGE_REWRITE, KEY_PURGE_COMPACT, KEY_PURGE_DONE };
/* `clean`: a complete scan has found only the active provider. `compacted`: etcd was compacted after it. */
enum key_purge key_purge_next(bool clean, bool compacted);

/* Computes the state after a recovery from that of the master's manifest, of its configuration, and the
 * providers that the data uses. Returns false if there are too many providers. */
bool key_recovered(const struct key_state *runs, const struct key_state *configured,
                   const struct key_state *used, struct key_state *ret);

#endif
