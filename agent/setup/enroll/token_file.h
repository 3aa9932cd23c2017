/* The local token store of one master. Each token is one file in /var/lib/triarch/tokens (0700, files
 * 0600). Changes are made under a lock file. The functions correspond to those of token_store.h. */
#ifndef AGENT_ENROLL_TOKEN_FILE_H
#define AGENT_ENROLL_TOKEN_FILE_H

#include "agent/setup/enroll/token.h"

/* Creates the directory, and deletes expired tokens. */
[[nodiscard]] int token_file_purge(const char *root, int64_t now_s, struct error *e);
[[nodiscard]] int token_file_add(const char *root, const struct token *t,
                                 struct error *e); /* -EEXIST without *e */
[[nodiscard]] int token_file_list(const char *root, token_fn fn, void *userdata, struct error *e);
bool token_file_any(const char *root);
[[nodiscard]] int token_file_get(const char *root, const char *id, struct token *ret, struct error *e);
[[nodiscard]] int token_file_delete(const char *root, const char *id, struct error *e);
[[nodiscard]] int token_file_consume(const char *root, int64_t now_s, const struct enroll_request *q,
                                     struct error *e);

#endif
