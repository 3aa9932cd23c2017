/* Where tokens are kept. In etcd (token_etcd.h) every master knows them. Files (token_file.h) hold those of
 * older releases, of a tree, and those made while etcd was away; only their master knows them. No token is in
 * both places, so no use is given twice. Blocking. */
#ifndef AGENT_ENROLL_TOKEN_STORE_H
#define AGENT_ENROLL_TOKEN_STORE_H

#include "agent/enroll/token.h"

struct token_store {
        const char *root;
        const struct etcd_client *etcd; /* NULL: the files alone */
};

/* Make and store a token; the printable secret goes to out. Expired files are deleted. TOKEN_HERE_ONLY: etcd
 * did not take it, so it is a file; *e has a warning for the operator. */
enum { TOKEN_HERE_ONLY = 1 };
int token_create(const struct token_store *s, const char *ca_key_path, const struct token_terms *terms,
                 char out[PKI_TOKEN_SIZE], struct error *e);
/* Calls fn for each token, those that have just expired too. TOKEN_HERE_ONLY, as above: etcd's are missing.
 */
int token_list(const struct token_store *s, token_fn fn, void *userdata, struct error *e);
/* False only where it is sure that there is none. Reads no token. */
bool token_any(const struct token_store *s);

/* All three: -ENOENT; errors of agent/clients/etcd.h. */
int token_get(const struct token_store *s, const char *id, struct token *ret, struct error *e);
int token_delete(const struct token_store *s, const char *id, struct error *e);
/* token_use() of the request's token, by compare-and-set; its errors too. */
int token_consume(const struct token_store *s, int64_t now_s, const struct enroll_request *q,
                  struct error *e);

#endif
