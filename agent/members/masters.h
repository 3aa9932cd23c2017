/* Who the masters are. Where etcd runs on them, its members are; an administrator's etcd knows nothing of
 * them, so they keep a list of their own in it (MASTERS_KEY), each entry in the shape of a member: a random
 * id, the node's name, https://ADDRESS:2380 for the peers' URL, no clients' URL. Blocking, as
 * agent/clients/etcd.h.
 */
#ifndef AGENT_MEMBERS_MASTERS_H
#define AGENT_MEMBERS_MASTERS_H

#include "agent/clients/etcd_tenant.h"

#define MASTERS_KEY ETCD_TENANT_MASTERS

/* Errors as in agent/clients/etcd.h. */
int masters_list(const struct config *c, const struct etcd_client *client, struct etcd_members *ret,
                 struct error *e);
/* This machine into the list of an external etcd, by c's node name and advertised address; an entry of either
 * is of before and goes. Nothing where etcd runs on the masters. 1: it is new there, 0: it was there. */
int masters_enlist(const struct config *c, const struct etcd_client *client, struct error *e);
/* The same for the first master of a new cluster. If other masters are listed, they belong to another
 * cluster, and this one gets its own place in etcd (agent/clients/etcd_tenant.h). A machine that has been
 * listed before is not a first master. */
int masters_enlist_first(const char *root, const struct config *c, const struct etcd_client *client,
                         struct error *e);
/* Records, for a listed master, that its cluster occupies the top place. Earlier releases did not. A failure
 * is ignored: the next reconciliation tries again. */
void masters_note_owner(const struct etcd_client *client);
/* Out of it, by the address. The last one takes along what triarch has in this etcd. Removes no member of
 * etcd. *ret_left: how many are left. */
int masters_delist(const struct config *c, const struct etcd_client *client, size_t *ret_left,
                   struct error *e);
/* Another master, out of that list or out of etcd's members. 0 also when it is not there; -EAGAIN: try again.
 */
int masters_remove(const struct config *c, const struct etcd_client *client, uint64_t id, struct error *e);

/* Pure. -EBADMSG, -ENOMEM. */
int masters_parse(const char *text, size_t size, struct etcd_members *ret);
int masters_render(const struct etcd_members *m, char **ret);

#endif
