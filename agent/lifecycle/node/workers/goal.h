/* What the workers should have, as it follows from the masters' rollout and the operator's options.
 *
 * While the masters roll out a route, the workers prepare for its last generation, and they apply it when it
 * is current. A downgrade reverses that order, because no kubelet may be newer than an API server.
 * While another feature waits for the workers, they apply the current generation. */
#ifndef AGENT_WORKERS_GOAL_H
#define AGENT_WORKERS_GOAL_H

#include "agent/lifecycle/node/workers/record.h"

struct workers_goal {
        const json_t
                *generation; /* borrowed from the masters' record; NULL if the cluster was never changed */
        int64_t number;
        bool applies; /* false: only prepare */
        bool soon;    /* the masters are on their way to that generation */
        bool skipped;
        struct workers_options options;
};
/* Pure. */
struct workers_goal workers_goal_of(const struct record *rec, const struct workers_options *o);
/* Tests whether the coordinator wrote the record for this goal. Pure. */
bool workers_goal_is_seen(const struct workers_goal *g, const struct workers_record *r);

/* Makes the workers' spec of a generation. *ret needs node_spec_done() in every case. */
[[nodiscard]] int workers_spec_of(const json_t *generation, const struct config *own, struct node_spec *ret,
                                  struct error *e);

#endif
