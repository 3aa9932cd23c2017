/* The token store in etcd, which all masters share. Each token is one key, in the format of token.h. A
 * lease deletes the key one minute after the token expires, so no cleanup is needed. The functions
 * correspond to those of token_store.h. */
#ifndef AGENT_ENROLL_TOKEN_ETCD_H
#define AGENT_ENROLL_TOKEN_ETCD_H

#include "agent/setup/enroll/token.h"

#define TOKEN_ETCD_PREFIX "/triarch/enroll/tokens/" /* + id */

[[nodiscard]] int token_etcd_add(const struct etcd_client *c, const struct token *t,
                                 struct error *e); /* -EEXIST without *e */
[[nodiscard]] int token_etcd_list(const struct etcd_client *c, token_fn fn, void *userdata, struct error *e);
bool token_etcd_any(const struct etcd_client *c);
[[nodiscard]] int token_etcd_get(const struct etcd_client *c, const char *id, struct token *ret,
                                 struct error *e);
[[nodiscard]] int token_etcd_delete(const struct etcd_client *c, const char *id, struct error *e);
[[nodiscard]] int token_etcd_consume(const struct etcd_client *c, int64_t now_s,
                                     const struct enroll_request *q, struct error *e);

#endif
