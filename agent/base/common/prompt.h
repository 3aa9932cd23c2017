/* The one question that a command asks before it changes something. */
#ifndef AGENT_BASE_PROMPT_H
#define AGENT_BASE_PROMPT_H

#include "agent/base/common/error.h"
#include <stdio.h>

/* Asks "Continue?" on `out`, unless `yes` has answered it. The caller has already said what would happen.
 * Returns 0 to continue, or a negative errno with *e: EXIT_FAILED if the operator declines, and EXIT_INPUT
 * if standard input is not a terminal. */
[[nodiscard]] int prompt_confirm(bool yes, FILE *out, struct error *e);

#endif
