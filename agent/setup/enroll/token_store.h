/* The token store. Tokens in etcd (token_etcd.h) are known to every master. Files (token_file.h) hold the
 * tokens of older releases, those created with --root, and those created while etcd was unavailable; only
 * their own master knows them. No token is in both places, so no use is granted twice. All calls block. */
#ifndef AGENT_ENROLL_TOKEN_STORE_H
#define AGENT_ENROLL_TOKEN_STORE_H

#include "agent/setup/enroll/token.h"

struct token_store {
        const char *root;
        const struct etcd_client *etcd; /* NULL: use only the files */
};

/* token_create() creates and stores a token, writes its printable secret to `out`, and deletes expired
 * token files. It returns TOKEN_HERE_ONLY, with a warning for the operator in *e, if etcd did not accept
 * the token and it was stored as a file. */
enum { TOKEN_HERE_ONLY = 1 };
[[nodiscard]] int token_create(const struct token_store *s, const char *ca_key_path,
                               const struct token_terms *terms, char out[PKI_TOKEN_SIZE], struct error *e);
/* Calls fn for each token, including those that have just expired. Returns TOKEN_HERE_ONLY, with a warning
 * as above, if the tokens in etcd could not be listed. */
[[nodiscard]] int token_list(const struct token_store *s, token_fn fn, void *userdata, struct error *e);
/* Returns false only if it is certain that no token exists. Does not read any token. */
bool token_any(const struct token_store *s);

/* The next three functions return -ENOENT for an unknown token, or an error of agent/base/clients/etcd.h. */
[[nodiscard]] int token_get(const struct token_store *s, const char *id, struct token *ret, struct error *e);
[[nodiscard]] int token_delete(const struct token_store *s, const char *id, struct error *e);
/* Applies token_use() to the request's token by compare-and-set. Also returns the errors of token_use(). */
[[nodiscard]] int token_consume(const struct token_store *s, int64_t now_s, const struct enroll_request *q,
                                struct error *e);

#endif
