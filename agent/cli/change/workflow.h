/* The workflow shared by `triarch config` and `triarch upgrade`: it previews a change, asks for
 * confirmation, records the change in etcd, and follows the rollout. */
#ifndef AGENT_CLI_CHANGE_WORKFLOW_H
#define AGENT_CLI_CHANGE_WORKFLOW_H

#include "agent/lifecycle/rollout/control/rollout.h"
#include "agent/lifecycle/rollout/core/rollout_bundle.h"
#include "agent/lifecycle/rollout/propose/preview.h"

/* The command-line options. The strings are borrowed. */
struct change_flags {
        bool json, yes, no_wait, again, overwrite, no_eviction, hold, pull, diff, verbose, skip_workers;
        bool masters_only; /* the change neither updates the workers nor waits for them */
        const char *settle, *archive, *max_unavailable, *application_timeout;
        const char *next;                   /* for `upgrade plan`: the command that starts the upgrade */
        const char *bundle;                 /* replaces `archive`: a reference of
                                               agent/lifecycle/rollout/core/rollout_bundle.h; may be NULL or "" */
        const struct bundle_source *source; /* what --bundle or --download gave; may be NULL */
};
/* Entries for a table of bindings (agent/cli/parse.h). */
// clang-format off
#define CHANGE_OPTIONS(f)                                                                                    \
        { "yes", &(f)->yes }, { "settle", &(f)->settle }, { "no-wait", &(f)->no_wait },                      \
        { "again", &(f)->again }, { "overwrite", &(f)->overwrite },                                          \
        { "application-timeout", &(f)->application_timeout },                                                \
        { "max-unavailable", &(f)->max_unavailable }, { "skip-workers", &(f)->skip_workers }
// clang-format on

/* Opens a session. Requires root on a master. */
[[nodiscard]] int change_open(struct session *s, struct error *e);

/* Makes the change use the bundle for the end of the route, if there is one: see rollout_bundle_offer(). With
 * -o json, the progress goes to standard error. */
[[nodiscard]] int change_offer_bundle(const struct session *s, const struct change_flags *f,
                                      const json_t *goal, bool share, char ret[ROLLOUT_BUNDLE_REFERENCE],
                                      struct error *e);

/* Queries the masters and prints a preview of the change. Returns -EPERM and sets *e (EXIT_PREFLIGHT) if
 * an error blocks the change. */
[[nodiscard]] int change_show(const struct session *s, const struct proposal *p, const struct change_flags *f,
                              struct error *e);
/* Prints the preview like change_show(), asks the operator for confirmation, records the change in etcd,
 * and follows the rollout to its end. */
[[nodiscard]] int change_apply(struct session *s, const struct proposal *p, const struct change_flags *f,
                               struct error *e);
/* Handles a repeated request for the change in progress: updates its options and follows the rollout. */
[[nodiscard]] int change_rejoin(struct session *s, const struct change_flags *f, struct error *e);
/* Tests whether a repeated request for the last change has workers left to update. */
bool change_has_workers_left(const struct session *s, const struct change_flags *f);
/* Handles such a request. */
[[nodiscard]] int change_rejoin_workers(struct session *s, const struct change_flags *f, struct error *e);
/* Rolls back the change in progress, and follows the rollback. */
[[nodiscard]] int change_roll_back(struct session *s, const struct change_flags *f, struct error *e);
/* Handles `undo` during a rollout. It acts like change_roll_back(), except that a rollout started by an
 * earlier `undo` is only followed, unless it has halted. */
[[nodiscard]] int change_undo(struct session *s, const struct change_flags *f, struct error *e);

/* Asks the operator to continue, unless --yes is set. */
[[nodiscard]] int change_confirm(const struct change_flags *f, struct error *e);

#endif
