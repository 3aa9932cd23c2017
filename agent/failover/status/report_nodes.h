/* The failed nodes in the status report, and their description for the operator. Pure. */
#ifndef AGENT_STATUS_REPORT_NODES_H
#define AGENT_STATUS_REPORT_NODES_H

#include "agent/failover/nodes/state.h"

struct node_description {
        char state[48];     /* "unreachable, not ready" */
        char evidence[128]; /* "3 of 3 members get no answer" */
        const char *action; /* what triarch has done, or why it has not acted */
};
struct node_description report_node_describe(const struct loss_state *s, const struct loss_entry *x);

/* Writes the sentence for the verdict, such as "Node w1 is not ready", or "" if no node has failed. `s` may
 * be NULL. */
void report_nodes_warning(const struct loss_state *s, char *out, size_t size);
/* Returns why a dead node would stay in the Services, or NULL if the failover is in effect. */
const char *report_nodes_limitation(const struct loss_state *s);

/* Both accept NULL for an unknown state. */
json_t *report_nodes_json(const struct loss_state *s);
void report_nodes_metrics(FILE *f, const struct loss_state *s);

#endif
