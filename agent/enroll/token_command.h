/* A new token for a person. */
#ifndef AGENT_ENROLL_TOKEN_COMMAND_H
#define AGENT_ENROLL_TOKEN_COMMAND_H

#include "agent/enroll/token_store.h"

struct token_access {
        struct token_store store;
        struct etcd_files files;
        struct etcd_client client;
};
/* The store as commands use it: the files alone under a root, and where c is NULL. Borrows both. */
int token_access_open(struct token_access *a, const char *root, const struct config *c, struct error *e);

/* Make a token and print it on a line that begins with `lead`. One that nobody has seen is deleted.
 *
 * whole: as "triarch join [--worker] 172.18.0.154:7644 --token ... --discovery-token-ca-cert-hash
 * sha256:...". It names this master: the owner of the virtual address may run a release that knows no tokens
 * in etcd. Where standard output is a terminal, it is for a person's shell: with the token on standard input
 * (<<<), where no list of processes shows it. */
int token_print_new(const char *root, const struct config *c, const struct token_terms *terms,
                    const char *lead, bool whole, struct error *e);

#endif
