/* What the commands share that make a token. */
#ifndef AGENT_CLI_TOKEN_H
#define AGENT_CLI_TOKEN_H

#include "agent/base/error.h"

/* The value of --ttl in seconds; NULL: the default. */
int token_parse_ttl(const char *text, unsigned *ret, struct error *e);

#endif
