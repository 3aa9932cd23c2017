/* Access to the etcd that this node's API server uses: either the local member, at the loopback address of
 * the node's IP family, or an external etcd. */
#ifndef AGENT_CLIENTS_ETCD_OWN_H
#define AGENT_CLIENTS_ETCD_OWN_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"

/* Returns the client's certificate files, resolved below `root`, and the endpoint. The endpoint is static
 * or borrowed from c, and is the first if there are several. For an external etcd over plain HTTP, the
 * file names are "". Returns 0 or -ENAMETOOLONG. */
int etcd_own(const struct config *c, const char *root, struct etcd_files *ret, const char **ret_endpoint);

/* Selects the first endpoint of an external etcd that answers a linearizable read within three seconds,
 * starting with the client's current endpoint. If none answers, the current endpoint is kept. A local etcd
 * is not probed. Also sets the client's tenant (etcd_tenant.h).
 *
 * Call this before each operation. A write whose response is lost must not be resent to another endpoint,
 * but the next operation may use one. */
void etcd_own_pick(const struct config *c, struct etcd_client *client);

/* Combines etcd_own() and etcd_own_pick() for one operation. The client borrows ret_files and c. Sets *e
 * on failure. */
[[nodiscard]] int etcd_own_client(const struct config *c, const char *root, unsigned timeout_ms,
                                  struct etcd_files *ret_files, struct etcd_client *ret, struct error *e);

/* Lists the members for display. Returns -ENOENT with *e if the client key is missing on this node or this
 * user cannot read it. Otherwise works like etcd_member_list_local(). */
[[nodiscard]] int etcd_own_members(const struct config *c, unsigned timeout_ms, struct etcd_members *ret,
                                   struct error *e);

#endif
