/* Key-value access to etcd, for the state that the masters share (/triarch/...). Calls block, as in
 * agent/base/clients/etcd.h. In an external etcd, keys below /triarch/ are translated to the cluster's own
 * prefix (etcd_tenant.h). */
#ifndef AGENT_CLIENTS_ETCD_KV_H
#define AGENT_CLIENTS_ETCD_KV_H

#include "agent/base/clients/etcd.h"

enum { ETCD_VALUE_MAX = 512 * 1024 };
struct etcd_value {
        char *data; /* malloc'ed, with a NUL at data[size], and wiped when freed. NULL: the key does not exist
                     */
        size_t size;
        uint64_t revision; /* revision of the last change; 0: the key does not exist */
        uint64_t at;       /* revision of the store at the time of the read */
        uint64_t from;     /* ID of the member that responded */
        uint64_t lease;    /* the key expires with this lease; 0: none */
};
void etcd_value_done(struct etcd_value *v);

/* Does a linearizable read. Returns 0 even if the key does not exist. Errors are as in
 * agent/base/clients/etcd.h. */
[[nodiscard]] int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret,
                           struct error *e);
/* Writes the key if its last change is still `revision` (0: the key does not exist). Returns 1 if it was
 * written, or 0 if another writer changed it first. Errors are as in agent/base/clients/etcd.h. After
 * -EAGAIN, the write may have taken effect. */
[[nodiscard]] int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision,
                              const void *data, size_t size, struct error *e);
/* Works like etcd_put_if() with before->revision, and attaches the key to before->lease. */
[[nodiscard]] int etcd_put_over(const struct etcd_client *c, const char *key, const struct etcd_value *before,
                                const void *data, size_t size, struct error *e);
/* Creates `key` with the lease of `request`, unless the value of request_key has changed or is deleted.
 * Returns what etcd_put_if() does. */
[[nodiscard]] int etcd_put_reply(const struct etcd_client *c, const char *key, const char *request_key,
                                 const struct etcd_value *request, const char *text, struct error *e);
/* Grants a lease that is never renewed. A leader election restarts its TTL. */
[[nodiscard]] int etcd_lease_grant(const struct etcd_client *c, unsigned ttl_s, uint64_t *ret,
                                   struct error *e);
/* Returns 1 if any key begins with `prefix`, or 0 if none does. */
[[nodiscard]] int etcd_any(const struct etcd_client *c, const char *prefix, struct error *e);
/* Calls fn with the value of each key that begins with `prefix`, in key order. Values must not exceed a
 * few kilobytes each. A nonzero result of fn stops the iteration and is returned. */
typedef int (*etcd_value_fn)(void *userdata, const struct etcd_value *v);
[[nodiscard]] int etcd_each(const struct etcd_client *c, const char *prefix, etcd_value_fn fn, void *userdata,
                            struct error *e);
/* Sets a key that has only one writer to `text`, unless it already has that value. Errors are as in
 * agent/base/clients/etcd.h. */
[[nodiscard]] int etcd_put_own(const struct etcd_client *c, const char *key, const char *text,
                               struct error *e);
/* Waits until a key that begins with `prefix` has changed after the store revision `after`. Returns 1 on a
 * change, or 0 if there is none within timeout_ms. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int etcd_watch(const struct etcd_client *c, const char *prefix, uint64_t after,
                             unsigned timeout_ms, struct error *e);
/* Works like etcd_watch(), and calls idle->run() at least once a second, which spares a caller with periodic
 * work a TLS handshake for each period. The function may call etcd. If it returns false, the result is 0. */
struct etcd_idle {
        bool (*run)(void *userdata);
        void *userdata;
};
[[nodiscard]] int etcd_watch_idle(const struct etcd_client *c, const char *prefix, uint64_t after,
                                  unsigned timeout_ms, const struct etcd_idle *idle, struct error *e);
[[nodiscard]] int etcd_delete(const struct etcd_client *c, const char *key, struct error *e);
[[nodiscard]] int etcd_delete_prefix(const struct etcd_client *c, const char *prefix, struct error *e);

/* Parse the responses to kv/range and kv/txn. Pure. */
[[nodiscard]] int etcd_kv_parse_range(const void *body, size_t size, struct etcd_value *ret, struct error *e);
[[nodiscard]] int etcd_kv_parse_txn(const void *body, size_t size, bool *ret_done, struct error *e);

#endif
