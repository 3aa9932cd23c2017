/* The list of masters. With stacked etcd, the masters are etcd's members. An external etcd knows nothing
 * about the masters, so they keep their own list in it (MASTERS_KEY). Each entry looks like an etcd
 * member: a random ID, the node name, https://ADDRESS:2380 as the peer URL, and no client URL. The
 * functions block, like those in agent/base/clients/etcd.h. */
#ifndef AGENT_MEMBERS_MASTERS_H
#define AGENT_MEMBERS_MASTERS_H

#include "agent/base/clients/etcd_tenant.h"

#define MASTERS_KEY ETCD_TENANT_MASTERS

/* Lists the masters. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int masters_list(const struct config *c, const struct etcd_client *client,
                               struct etcd_members *ret, struct error *e);
/* Does the same, but returns -ENOLINK for a stacked etcd that is a minority of the masters (minority.h). */
[[nodiscard]] int masters_list_checked(const char *root, const struct config *c,
                                       const struct etcd_client *client, struct etcd_members *ret,
                                       struct error *e);
/* Adds this machine to the list in an external etcd, with the node name and advertise address from `c`.
 * Replaces stale entries that have either of them. Does nothing with stacked etcd. Returns 1 if the
 * machine was added, and 0 if it was already listed. */
[[nodiscard]] int masters_enlist(const struct config *c, const struct etcd_client *client, struct error *e);
/* Does the same for the first master of a new cluster. If other masters are listed, they belong to another
 * cluster, and this one gets its own place in etcd (agent/base/clients/etcd_tenant.h). A machine that has
 * been listed before is not a first master. */
[[nodiscard]] int masters_enlist_first(const char *root, const struct config *c,
                                       const struct etcd_client *client, struct error *e);
/* Records, for a listed master, that its cluster occupies the top place. Earlier releases did not. A failure
 * is ignored: the next reconciliation tries again. */
void masters_note_owner(const struct etcd_client *client);
/* Removes this machine from that list, by its address. The last master also deletes triarch's keys from
 * this etcd. Does not remove any etcd member. Sets *ret_left to the number of remaining masters. */
[[nodiscard]] int masters_delist(const struct config *c, const struct etcd_client *client, size_t *ret_left,
                                 struct error *e);
/* Removes another master from that list or from etcd's members. Also returns 0 if the master is not
 * listed. Returns -EAGAIN if the caller should retry. */
[[nodiscard]] int masters_remove(const struct config *c, const struct etcd_client *client, uint64_t id,
                                 struct error *e);

/* Pure conversions. They return 0, -EBADMSG or -ENOMEM. */
int masters_parse(const char *text, size_t size, struct etcd_members *ret);
int masters_render(const struct etcd_members *m, char **ret);

#endif
