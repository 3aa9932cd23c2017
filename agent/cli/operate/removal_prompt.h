/* The question before a master or a worker is removed. */
#ifndef AGENT_CLI_REMOVAL_PROMPT_H
#define AGENT_CLI_REMOVAL_PROMPT_H

#include "agent/lifecycle/remove/losses.h"

/* Names the losses, and asks once about them and the local volumes that the caller has named. A local volume
 * is not lost, so for it alone, it asks only in the foreground of a terminal, and if no stream is redirected.
 * Returns the operator's malloc'ed consent, or a negative errno with *e. Prints only to standard error. */
[[nodiscard]] int removal_prompt(const struct losses *l, const char *node, bool has_claims, bool yes,
                                 char **ret_consent, struct error *e);

#endif
