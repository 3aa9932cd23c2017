/* The output of `triarch node list`. */
#ifndef AGENT_CLI_OPERATE_NODE_LIST_H
#define AGENT_CLI_OPERATE_NODE_LIST_H

#include "agent/lifecycle/node/workers/nodes.h"

void node_list_text(const struct node_list *l, FILE *f);
/* Warns about nodes that have the same machine ID. */
void node_list_warn_clones(const struct node_cache *nodes, FILE *f);
json_t *node_list_json(const struct node_list *l);

#endif
