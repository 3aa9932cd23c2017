/* Option parsing shared by the commands that create a token. */
#ifndef AGENT_CLI_SETUP_TOKEN_H
#define AGENT_CLI_SETUP_TOKEN_H

#include "agent/base/common/error.h"

/* Parses the value of --ttl into seconds. NULL selects the default. */
[[nodiscard]] int token_parse_ttl(const char *text, unsigned *ret, struct error *e);

#endif
