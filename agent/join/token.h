/* The token of `triarch join`: out of a file or of a terminal, and out of others' sight. None of the messages
 * repeats what was read. */
#ifndef AGENT_JOIN_TOKEN_H
#define AGENT_JOIN_TOKEN_H

#include "agent/base/error.h"
#include "pki/proof.h"

/* The first token in the first 4096 bytes of a file, a pipe or ("-") standard input, whatever stands around
 * it: a byte order mark, other lines, a whole `triarch join` command. Reads no further than its line. 0, or
 * negative with *e. */
int join_token_read(const char *file, char out[PKI_TOKEN_SIZE], struct error *e);
/* The same of one line from the terminal on standard input, not shown while it is typed. Signals that end or
 * stop this program find the terminal as it was. */
int join_token_ask(char out[PKI_TOKEN_SIZE], struct error *e);
/* Every user of this machine may read the command line of every process. Overwrites what stands there behind
 * each --token. */
void join_token_hide(int argc, char **argv);

#endif
