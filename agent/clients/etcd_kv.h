/* Keys and values in etcd: what the masters agree on (/triarch/...). Blocking, as agent/clients/etcd.h.
 * In an external etcd, keys below /triarch/ are translated to the place of the cluster (etcd_tenant.h). */
#ifndef AGENT_CLIENTS_ETCD_KV_H
#define AGENT_CLIENTS_ETCD_KV_H

#include "agent/clients/etcd.h"

enum { ETCD_VALUE_MAX = 512 * 1024 };
struct etcd_value {
        char *data; /* malloc'ed, NUL-terminated beyond size; NULL: there is no such key. Wiped when freed */
        size_t size;
        uint64_t revision; /* of its last change; 0: there is no such key */
        uint64_t at;       /* the whole store's when it was read */
        uint64_t from;     /* id of the member that answered */
        uint64_t lease;    /* with which the key ends; 0: none */
};
void etcd_value_done(struct etcd_value *v);

/* Linearizable. 0 also when there is no such key; errors as in agent/clients/etcd.h. */
int etcd_get(const struct etcd_client *c, const char *key, struct etcd_value *ret, struct error *e);
/* Write if the key's last change is still `revision` (0: it does not exist). 1 written, 0 somebody was
 * faster; errors as in agent/clients/etcd.h: after -EAGAIN it may have been written. */
int etcd_put_if(const struct etcd_client *c, const char *key, uint64_t revision, const void *data,
                size_t size, struct error *e);
/* The same by before->revision, and the key ends with before->lease. */
int etcd_put_over(const struct etcd_client *c, const char *key, const struct etcd_value *before,
                  const void *data, size_t size, struct error *e);
/* A lease that nobody renews. A new leader lets its time begin again. */
int etcd_lease_grant(const struct etcd_client *c, unsigned ttl_s, uint64_t *ret, struct error *e);
/* Does a key begin with prefix? 1, 0. */
int etcd_any(const struct etcd_client *c, const char *prefix, struct error *e);
/* The values of all such keys, of some kilobytes each, in the order of the keys. A result of fn that is not 0
 * ends it and is returned. */
typedef int (*etcd_value_fn)(void *userdata, const struct etcd_value *v);
int etcd_each(const struct etcd_client *c, const char *prefix, etcd_value_fn fn, void *userdata,
              struct error *e);
/* Of a key that has one writer: this text, unless it is there. Errors as in agent/clients/etcd.h. */
int etcd_put_own(const struct etcd_client *c, const char *key, const char *text, struct error *e);
/* Wait until a key that begins with prefix was changed after the store's revision `after`. 1 it was, 0 not
 * within timeout_ms; errors as in agent/clients/etcd.h. */
int etcd_watch(const struct etcd_client *c, const char *prefix, uint64_t after, unsigned timeout_ms,
               struct error *e);
int etcd_delete(const struct etcd_client *c, const char *key, struct error *e);
int etcd_delete_prefix(const struct etcd_client *c, const char *prefix, struct error *e);

/* Pure: replies of kv/range and kv/txn. */
int etcd_kv_parse_range(const char *body, size_t size, struct etcd_value *ret, struct error *e);
int etcd_kv_parse_txn(const char *body, size_t size, bool *ret_done, struct error *e);

#endif
