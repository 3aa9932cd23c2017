/* A worker's view of its own state, for `triarch status`. It changes nothing, and takes no lock. */
#ifndef AGENT_NODE_SELF_STATUS_H
#define AGENT_NODE_SELF_STATUS_H

#include "agent/lifecycle/node/report.h"

struct worker_status {
        char name[NODE_NAME_SIZE];
        char unknown[NODE_WHY]; /* why the API server did not provide the fields below, or "" */
        struct node_info node;
        const char *state; /* as in `triarch node list`; static */
        bool current;      /* no change is left for it to apply */
};
/* Fails only if the worker's own files cannot be read. Blocks for two requests. */
[[nodiscard]] int worker_status_read(struct worker_status *ret, struct error *e);

#endif
