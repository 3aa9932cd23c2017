/* The output of `triarch node list`. */
#ifndef AGENT_CLI_NODE_LIST_H
#define AGENT_CLI_NODE_LIST_H

#include "agent/rollout/nodes.h"

void node_list_text(const struct node_list *l, FILE *f);
json_t *node_list_json(const struct node_list *l);

#endif
