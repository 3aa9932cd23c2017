/* The key prefix ("place") of a cluster in an external etcd that several clusters may share.
 *
 * The first cluster uses /triarch/ itself (the top prefix), as older releases do. Each further cluster has
 * its own prefix, /triarch/clusters/ID/. The ID is the first 16 hex digits of the SHA-256 of the API
 * server's --etcd-prefix without leading and trailing slashes. etcd_kv.h translates keys, so callers
 * always write /triarch/NAME.
 *
 * A master uses the prefix whose list of masters contains it. A master that is in neither list uses the
 * cluster's own prefix if that exists or if ETCD_TENANT_OWNER names another cluster, and the top prefix
 * otherwise. */
#ifndef AGENT_CLIENTS_ETCD_TENANT_H
#define AGENT_CLIENTS_ETCD_TENANT_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"

#define ETCD_TENANT_TOP     "/triarch/"
#define ETCD_TENANT_MASTERS ETCD_TENANT_TOP "masters"
#define ETCD_TENANT_OWNER   ETCD_TENANT_TOP "owner" /* the ID of the cluster that uses the top prefix */

/* Returns the prefix of the API server's keys, with one slash at each end. */
const char *etcd_objects_prefix(const struct config *c, char out[256]);
/* Returns the tenant, which borrows from c. The result is zero unless etcd is external. */
struct etcd_tenant etcd_tenant_of(const struct config *c);
/* Looks up the prefix in etcd. Returns 1 if this master is listed there, 0 if not, or an error as in
 * etcd.h. */
[[nodiscard]] int etcd_tenant_find(const struct etcd_client *c, enum etcd_place *ret, struct error *e);
/* Translates a key or prefix into a malloc'ed one. Queries etcd if the client does not know its prefix
 * yet. */
[[nodiscard]] int etcd_tenant_key(const struct etcd_client *c, const char *key, char **ret, struct error *e);

#endif
