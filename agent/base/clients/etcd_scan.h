/* A scan over many keys with large values, such as those of Kubernetes. It reads one page at a time over
 * gRPC, so its memory does not depend on the number of keys. Each page is a linearizable read of its own.
 * Keys are not translated (etcd_tenant.h). Calls block, and errors are as in agent/base/clients/etcd.h. */
#ifndef AGENT_CLIENTS_ETCD_SCAN_H
#define AGENT_CLIENTS_ETCD_SCAN_H

#include "agent/base/clients/etcd.h"

enum { ETCD_SCAN_KEY = 1024, ETCD_SCAN_PAGE = 256 };

struct etcd_scan {                 /* zeros are the beginning */
        char after[ETCD_SCAN_KEY]; /* the last key that was visited */
        unsigned page;             /* keys to request; it adapts to the size of the values */
        uint64_t seen, left;       /* numbers of keys */
        uint64_t revision;         /* of the store, at the last page */
        bool end;
};
/* A negative result stops the scan and is returned. The arguments are valid only during the call. */
typedef int (*etcd_scan_fn)(void *userdata, const char *key, const uint8_t *value, size_t size);

/* Visits the next page of at most ETCD_SCAN_PAGE keys that begin with `prefix`. */
[[nodiscard]] int etcd_scan_page(const struct etcd_client *c, const char *prefix, struct etcd_scan *s,
                                 etcd_scan_fn fn, void *userdata, struct error *e);
/* Does the same for a RangeResponse that was already received. Returns -EBADMSG if it is malformed. Pure. */
int etcd_scan_parse(const uint8_t *data, size_t size, struct etcd_scan *s, etcd_scan_fn fn, void *userdata);

#endif
