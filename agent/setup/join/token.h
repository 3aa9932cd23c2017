/* Token input for `triarch join`: from a file or a terminal, hidden from other users. No error message
 * repeats the input. */
#ifndef AGENT_JOIN_TOKEN_H
#define AGENT_JOIN_TOKEN_H

#include "agent/base/common/error.h"
#include "pki/proof.h"

/* Reads the first token in the first 4096 bytes of a file, a pipe or standard input ("-"). Surrounding
 * text is ignored: a byte order mark, other lines, or a whole `triarch join` command. Stops reading at the
 * end of the token's line. Returns 0, or a negative value with *e. */
[[nodiscard]] int join_token_read(const char *file, char out[PKI_TOKEN_SIZE], struct error *e);
/* Prompts for the token on the terminal at standard input, and reads one line with echo disabled. The
 * terminal is restored before a signal terminates or stops the program. */
[[nodiscard]] int join_token_ask(char out[PKI_TOKEN_SIZE], struct error *e);
/* Overwrites the value of each --token in argv, because every local user can read the command line of
 * every process. */
void join_token_hide(int argc, char **argv);

#endif
