/* The rotation of CAs and of the service account key on one master, as part of a rollout.
 * agent/state/keys/rotation_rules.h explains the stages, and route.h starts them. */
#ifndef AGENT_ROTATION_FEATURE_H
#define AGENT_ROTATION_FEATURE_H

#include "agent/lifecycle/rollout/core/feature.h"
#include "agent/state/keys/rotation_rules.h"

/* The states before and after a generation. */
struct rotation_change {
        struct rotations v[PLAN_DIRECTIONS];
};
static inline bool rotation_changes(const struct rotation_change *c, enum pki_kind kind) {
        return !rotation_same(&c->v[PLAN_OLD].v[kind], &c->v[PLAN_NEW].v[kind]);
}
/* Returns the files of a kind that changes, in one direction. */
struct pki_trust_set rotation_change_trust(const struct rotation_change *c, enum pki_kind kind,
                                           enum plan_direction w);
enum rotation_keys { ROTATION_KEYS_STAY, ROTATION_KEYS_CHANGE };
/* Reads the change from a plan, and the configuration of direction `w`. Returns an enum rotation_keys, or a
 * negative errno. *ret_goal needs config_free() in every case. */
[[nodiscard]] int rotation_change_of(const struct plan *plan, enum plan_direction w,
                                     struct rotation_change *ret, struct config **ret_goal, struct error *e);
/* Does the same without config_resolve(), which fails at boot until the network is up. */
[[nodiscard]] int rotation_change_offline(const struct plan *plan, enum plan_direction w,
                                          struct rotation_change *ret, struct config **ret_goal,
                                          struct error *e);

/* Makes the CA files, leaves and kubeconfigs match direction `w`. Call it before anything restarts. It does
 * only what is missing. */
[[nodiscard]] int rotation_put(const struct plan *plan, enum plan_direction w, struct error *e);

/* Returns true if this master's servers accept and reject the keys as the plan's new state says. Otherwise
 * *e gives the reason (verify.c). */
[[nodiscard]] bool rotation_verified(const struct plan *plan, struct error *e);

#endif
