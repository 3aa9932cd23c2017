/* `triarch node list` and `triarch node remove`. Calls return 0, or a negative errno with *e. */
#ifndef AGENT_WORKERS_NODES_H
#define AGENT_WORKERS_NODES_H

#include "agent/lifecycle/node/workers/api.h"
#include "agent/lifecycle/node/workers/feature.h"
#include "agent/lifecycle/remove/evacuation.h"
#include "agent/lifecycle/remove/losses.h"

struct node_list { /* must be zero-initialized */
        const struct session *session;
        struct node_cache nodes;
        struct workers_state workers;
        json_t *agent;              /* the local agent's status report, or NULL */
        char current[NODE_SPEC_ID]; /* the spec of the current generation */
};
void node_list_done(struct node_list *l);
[[nodiscard]] int node_list_load(const struct session *s, struct node_list *ret, struct error *e);

/* What a node has of the cluster's configuration. The strings are borrowed from the list. */
struct node_row {
        const char *role, *release, *state, *why; /* `release` and `why` may be "" */
        int64_t generation;                       /* 0: unknown */
};
struct node_row node_row_of(const struct node_list *l, const struct node_info *n);

struct node_removal {
        const char *name;
        struct evacuation_options options;
        bool yes;
        /* Asks the operator, as removal_prompt() does. */
        int (*confirm)(const struct losses *l, const char *node, bool has_claims, bool yes,
                       char **ret_consent, struct error *e);
};
/* Drains a worker and deletes its Node, and prints the progress. A drain that times out is undone. */
[[nodiscard]] int node_remove(const struct config *own, const struct node_removal *q, struct error *e);

#endif
