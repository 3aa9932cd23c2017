/* Detection of a stacked etcd that does not speak for the cluster. A member that starts with an empty data
 * directory, or with an old copy, can form a cluster of its own. It then has a quorum, valid certificates and
 * possibly the same cluster ID, but too few members for the VIP's member list on this machine's disk.
 *
 * Members are counted, not matched, because their IDs and addresses change in a restore, a repair or a move.
 * Nothing is detected on a machine without a member list. */
#ifndef AGENT_MEMBERS_MINORITY_H
#define AGENT_MEMBERS_MINORITY_H

#include "agent/state/members/vip_record.h"

#define MINORITY_ADVICE                                                                                      \
        "Do not reset or remove the other masters: they may have the only current data. Run `triarch "       \
        "status` on them"

/* Returns true if an etcd with this number of members cannot include a majority of the masters. Pure. */
bool minority_by_count(size_t members, size_t masters);
/* Returns true if the members are too few for `list`, and etcd's record does not explain that. The record is
 * all zero if etcd has none. Pure. */
bool minority_by_record(size_t members, const struct vrrp_list *list, const struct vip_record *record);

/* Reads this machine's member list. *ret is empty if the file is missing or invalid. */
void minority_load_list(const char *root, struct vrrp_list *ret);
/* Checks the members that `client` has just listed. Returns 0, -ENOLINK if they are a minority, or an error
 * of agent/base/clients/etcd.h. Sends a request only if the members are too few. */
[[nodiscard]] int minority_refuse(const char *root, const struct etcd_client *client,
                                  const struct etcd_members *members, struct error *e);
/* Calls etcd_member_list() and minority_refuse(). *ret is also valid after -ENOLINK. */
[[nodiscard]] int minority_list_checked(const char *root, const struct etcd_client *client,
                                        struct etcd_members *ret, struct error *e);

#endif
