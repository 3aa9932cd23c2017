/* The rules by which a CA or the service account key is replaced. Pure. Change a rule only together with a
 * simulation that supports the change: `tests/run sim/rotation`.
 *
 * Claims:
 *
 *   K1  After every single write, any two components that communicate accept each other, including a master
 *       that was just powered on. The exceptions are a server that restarts or is between the two files of a
 *       pair, and a worker that the operator has abandoned.
 *   K2  No key issues before all listed masters accept it. A key that has issued stays accepted until the
 *       operator runs `finish`. Afterwards, nothing that an old disk contains is accepted.
 *   K5  Once faults stop, a rotation reaches the issue stage or waits for one named action of the operator.
 *       etcd stops once on each master, not counting rollbacks, or twice if its CA is about to expire.
 *
 * K3 and K4 are those of agent/state/keys/rules.h; the keys travel in the same way.
 *
 * Each stage (agent/base/config/rotation_state.h) is one generation:
 *
 *      start                     finish
 *      ----> accept ----> issue --------> finished <----> reopened
 *        |   or trust      ^ |                      undo, finish
 *        |      |    start | | undo
 *        |      |          | v     finish
 *        |      +-------> undone --------> canceled
 *        |        undo
 *        +---> extended (the same key)
 *
 * A *cross certificate* is the new CA's certificate, signed by the old CA. It follows each new leaf, so that
 * a client or server that has loaded only the old CA accepts the leaf. If there is none, the trust stage
 * restarts everything instead, and the operator starts the issue stage separately.
 *
 * Only `finish` drops a key, because any key that was accepted may have issued during a stage that failed. */
#ifndef AGENT_KEYS_ROTATION_RULES_H
#define AGENT_KEYS_ROTATION_RULES_H

#include "agent/base/config/rotation_state.h"

/* As KEY_RULES in agent/state/keys/rules.h, with ROTATION_SWITCHES. Columns: name, and what happens without
 * it. */
#define ROTATION_RULES(X)                                                                                    \
        X(ACCEPT, "a new key issues without an accept stage")                                                \
        X(TRUST, "a CA without a cross certificate issues before everything has loaded it")                  \
        X(PREVIOUS, "the issue stage accepts only the new key")                                              \
        X(UNDO, "an undo drops the new key")                                                                 \
        X(REOPEN, "an undo after finish lets the old key issue again")                                       \
        X(RESTART, "etcd and the kubelets keep what they have loaded")                                       \
        X(AGREE, "a stage begins although a master has missed the stage before")                             \
        X(KEEP, "`config undo` or an old configuration file brings back its keys")                           \
        X(JOIN, "a master joins with the state from the time of its enrollment")                             \
        X(WORKERS, "a stage does not wait for the workers")                                                  \
        X(RETURN, "an undo forgets the pods that started during a finish that was rolled back")              \
        X(PODS, "a CA issues although pods have loaded no CA that leads to it")

#define ROTATION_RULE_NAME(name, without) ROTATION_RULE_##name,
enum rotation_rule { ROTATION_RULES(ROTATION_RULE_NAME) ROTATION_N_RULES };

#ifdef ROTATION_SWITCHES
extern uint64_t rotation_rules_off; /* one bit per enum rotation_rule; defined by the test */
#define ROTATION_RULE(name) (!(rotation_rules_off >> ROTATION_RULE_##name & 1))
#else
#define ROTATION_RULE(name) true
#endif

/* ---- the operator's requests. Each returns false if it does not apply in the state `now` ---- */

enum rotation_method {
        ROTATION_BRIDGED,   /* with a cross certificate, or a service account key, which needs none */
        ROTATION_UNBRIDGED, /* without one */
        ROTATION_SAME_KEY,
};
/* Computes the first stage of a new rotation. */
bool rotation_begin(const struct rotation *now, struct pki_id old, struct pki_id new,
                    enum rotation_method method, struct rotation *ret);
/* Lets etcd restart in the accept stage too if its cross certificate expires within a year. Until it
 * restarts, etcd accepts the new leaves only through that certificate. */
void rotation_outlast_cross(struct rotation *first, long long cross_left_s);
/* Computes the issue stage. */
bool rotation_issue(const struct rotation *now, struct rotation *ret);
bool rotation_finish(const struct rotation *now, struct rotation *ret);
bool rotation_undo(const struct rotation *now, struct rotation *ret);

/* Returns true if every worker must have the state `from` before `to` may begin. */
bool rotation_needs_workers(const struct rotation *from, const struct rotation *to,
                            enum rotation_method method);
/* Returns true if every pod must have started after a CA was last added to the published ones. `to` may be
 * the end of a route. `returned`: the rollback of a `finish` has added it. */
bool rotation_needs_pods(const struct rotation *from, const struct rotation *to, enum rotation_method method,
                         bool returned);
/* Returns the state of a generation that is not a stage, and whose source had the state `given`. */
struct rotations rotation_kept(const struct rotations *now, const struct rotations *given);

/* ---- one master ---- */

/* Returns true if a master whose configuration has the state `own` lets the generation begin. */
bool rotation_may_begin(const struct rotation *own, const struct rotation *from, const struct rotation *to);
/* Returns true if the files of both views are the same. */
bool rotation_trust_same(const struct pki_trust_set *a, const struct pki_trust_set *b);
/* Returns true if a machine that enrolled with the state `own` may become a master now. `wanted` is the
 * state of the desired generation, or else `current`. A stage that has passed all masters would miss it. */
bool rotation_may_join(const struct rotations *own, const struct rotations *current,
                       const struct rotations *wanted);
/* Returns the files of a master that rolls back from `to` to `from`, which differ. */
struct pki_trust_set rotation_trust_before(const struct rotation *from, const struct rotation *to);
/* Returns true if `to` no longer accepts a key of `from`. */
bool rotation_drops(const struct rotation *from, const struct rotation *to);

/* A component restarts when its number changes. Both are 0 before the first rotation. The other components
 * restart whenever the view changes. */
unsigned rotation_etcd_restarts(const struct rotation *r);
unsigned rotation_kubelet_restarts(const struct rotation *r);

#endif
