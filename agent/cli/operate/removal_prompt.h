/* The question before a node with local volumes is removed. */
#ifndef AGENT_CLI_REMOVAL_PROMPT_H
#define AGENT_CLI_REMOVAL_PROMPT_H

#include "agent/base/common/error.h"

/* Returns 0 to continue, or a negative errno with *e. Scripts run these commands without --yes, so it asks
 * only in the foreground of a terminal, and if no stream is redirected. */
int removal_prompt(bool yes, struct error *e);

#endif
