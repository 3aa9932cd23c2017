/* The phases of init on a worker that follows the cluster. A worker has no configuration file: its settings
 * are those of its join and of the last rollout. Needs no API server. */
#ifndef AGENT_NODE_PHASES_H
#define AGENT_NODE_PHASES_H

#include "agent/base/config/context.h"

typedef int (*node_context_fn)(struct phase_ctx *ctx, void *userdata, struct error *e);
/* Calls `fn` with this worker's context, and returns its result. Fails while a rollout changes the worker. */
[[nodiscard]] int node_with_context(const char *root, node_context_fn fn, void *userdata, struct error *e);

/* Tests whether this machine is such a worker, and has the phase. */
bool node_has_phase(const char *root, const char *phase);
struct node_phase {
        const char *name, *sub; /* `sub` may be NULL */
        bool dry_run;
};
[[nodiscard]] int node_run_phase(const char *root, struct node_phase *phase, struct error *e);

#endif
