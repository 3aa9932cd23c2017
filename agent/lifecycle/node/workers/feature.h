/* The rollout over the workers, as the masters' rollout and the commands see it. Calls return 0, or a
 * negative errno with *e. */
#ifndef AGENT_WORKERS_FEATURE_H
#define AGENT_WORKERS_FEATURE_H

#include "agent/base/common/wait.h"
#include "agent/lifecycle/node/workers/goal.h"
#include "agent/lifecycle/rollout/core/session.h"

struct workers_state { /* must be zero-initialized */
        struct workers_goal goal;
        struct workers_record record;
};
void workers_state_done(struct workers_state *w);
[[nodiscard]] int workers_state_load(const struct etcd_client *c, const struct record *rec,
                                     struct workers_state *ret, struct error *e);
/* Tests whether the workers should have, and have not got, the current generation. Pure. */
bool workers_are_behind(const struct workers_state *w);
/* Tests whether the rollout has stopped for now: it is done, skipped, paused or halted. Pure. */
bool workers_have_stopped(const struct workers_state *w);
/* Judges a rollout that has stopped. Pure. */
[[nodiscard]] int workers_verdict(const struct workers_record *r, struct error *e);
/* Returns the object that docs/reference/json.md describes under "Worker rollout", or JSON null. */
json_t *workers_status_json(const struct workers_record *r);

/* Starts the coordinator on this master. A failure is ignored: every master's watcher starts it too. */
void workers_wake(void);

/* The operator's options. The strings are borrowed. */
struct workers_request {
        const char *max_unavailable; /* may be NULL */
        bool skip, no_eviction, again;
        const char *application_timeout; /* may be NULL */
};
/* Stores the options of a change that is about to begin. Unless `any` worker syncs, no key is created. */
[[nodiscard]] int workers_begin(const struct session *s, const json_t *route, const struct workers_request *q,
                                bool any, struct error *e);
/* Replaces workers_begin() for a change that concerns only the masters. Workers that are held back from an
 * earlier change stay so. */
[[nodiscard]] int workers_leave(const struct session *s, const json_t *route, struct error *e);
/* Updates the options of the masters' rollout in progress. */
[[nodiscard]] int workers_amend(const struct session *s, const struct workers_request *q, struct error *e);
/* Continues a rollout that was skipped or has left workers behind. A halted one needs `again`. */
[[nodiscard]] int workers_continue(const struct session *s, const struct workers_request *q, struct error *e);

#endif
