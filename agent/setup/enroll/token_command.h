/* Token access for commands: opening the store, and creating and printing a token. */
#ifndef AGENT_ENROLL_TOKEN_COMMAND_H
#define AGENT_ENROLL_TOKEN_COMMAND_H

#include "agent/setup/enroll/token_store.h"

struct token_access {
        struct token_store store;
        struct etcd_files files;
        struct etcd_client client;
};
/* Opens the token store for a command. With --root, or if c is NULL, only the files are used. Borrows root
 * and c. */
[[nodiscard]] int token_access_open(struct token_access *a, const char *root, const struct config *c,
                                    struct error *e);

/* Creates a token and prints it after `lead`. If printing fails, the token is deleted. Standard output is
 * protected as in secret_output.h.
 *
 * With `whole`, prints the join command: "triarch join [--worker] 172.18.0.154:7644 --token ...
 * --discovery-token-ca-cert-hash sha256:...". The command names this master instead of the VIP, because
 * a token that could not be stored in etcd works only here. If standard output is a
 * terminal, the command is meant for an interactive shell and passes the token on standard input (<<<), so
 * that it does not appear in the process list. */
[[nodiscard]] int token_print_new(const char *root, const struct config *c, const struct token_terms *terms,
                                  const char *lead, bool whole, struct error *e);

#endif
