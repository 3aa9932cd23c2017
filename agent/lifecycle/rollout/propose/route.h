/* The route: the generations that lead from the current one to a goal. There is more than one if all
 * masters must have something before any of them continues. *ret is a JSON array, numbered from rec->last +
 * 1. Pure. */
#ifndef AGENT_ROLLOUT_ROUTE_H
#define AGENT_ROLLOUT_ROUTE_H

#include "agent/lifecycle/rollout/core/finding.h"
#include "agent/lifecycle/rollout/propose/proposal.h"

/* Returns the last generation, or NULL if the route is empty. */
static inline json_t *route_goal(const json_t *route) {
        return json_array_get(route, json_array_size(route) - 1);
}
/* Tests whether a generation of the route differs from `from` in a field, or has it if `from` is NULL. */
bool route_changes(const json_t *from, const json_t *route, const char *field);
/* Appends a generation with this configuration. `patches` is borrowed and may be NULL. */
[[nodiscard]] int route_add(const struct record *rec, json_t *route, const struct config *c, json_t *patches,
                            struct error *e);

/* Computes the route to a configuration, which is empty if nothing differs. A new VIP or endpoint is
 * served and included in all certificates before any client gets it. The old one remains, and is added to
 * pc->config. */
[[nodiscard]] int route_to_config(const struct record *rec, const struct config *own,
                                  struct proposal_config *pc, json_t **ret, json_t *findings,
                                  struct error *e);

/* Normalizes a version. Accepts "1.34.3" and "v1.34.3"; "1.34" means its newest known patch release.
 * Errors have EXIT_INPUT. */
enum { ROUTE_VERSION = 80 };
[[nodiscard]] int route_version(const char *given, char out[ROUTE_VERSION], struct error *e);
/* Returns the tag that etcd has after an upgrade: that of the goal, or `now` if it is newer. */
const char *route_etcd_after(const char *now, const struct tmpl_tags *goal);
/* Computes the route to a Kubernetes version and its tags, through the intermediate etcd versions.
 * `intermediate` is NULL, or a tag that replaces the default intermediate version for its minor version. */
[[nodiscard]] int route_to_version(const struct record *rec, const struct config *own,
                                   const struct tmpl_tags *goal, const char *intermediate, json_t **ret,
                                   json_t *findings, struct error *e);

/* Gives the last generation of a route, which must have one, another configuration. */
[[nodiscard]] int route_replace_goal(const struct record *rec, json_t *route, const struct config *c,
                                     struct error *e);

#endif
