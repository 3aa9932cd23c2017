/* The text and JSON output of `triarch master list`. */
#ifndef AGENT_CLI_OPERATE_MASTER_LIST_H
#define AGENT_CLI_OPERATE_MASTER_LIST_H

#include "agent/lifecycle/remove/removal.h"
#include "agent/state/members/lost.h"

void master_list_text(const struct removal *r, const struct lost *lost);
json_t *master_list_json(const struct removal *r, const struct lost *lost); /* NULL if out of memory */

#endif
