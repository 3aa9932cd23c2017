/* The list of lost machines, which a recovery has removed from the cluster. They may be powered on again,
 * and together they are a majority of the old cluster. The agents therefore keep sending them the new
 * member list with the old key (lease rule 16), and a machine that finds itself in this list retires, that
 * is, shuts its control plane down. An entry is removed when its machine has retired, when a new master
 * has its address, or when the operator requests it. The VIP key is rotated after the last entry has been
 * removed.
 *
 * LOST_KEY in etcd and TRIARCH_LOST_FILE on each master contain the same text. triarch-reconcile copies
 * the higher version over the lower one, in either direction:
 *
 *   {"version": N, "since": N, "oldKey": N, "machines": [{"id": 16 hex digits, "knows": as in list.h}]} */
#ifndef AGENT_MEMBERS_LOST_H
#define AGENT_MEMBERS_LOST_H

#include "agent/base/config/settings.h"
#include "agent/state/members/vip_record.h"

#define LOST_KEY VIP_ETCD_PREFIX "gone"
/* Followed by a master's ID (masters.h) in 16 hex digits. The key marks a master that the operator is
 * removing and that must not return. */
#define LOST_REMOVED_PREFIX "/triarch/removed/"

enum { LOST_MAX = VRRP_LIST_MEMBERS, LOST_KEY_DUE = -1 };

struct lost_machine {
        struct vrrp_list_member member;
        struct vrrp_list knows; /* its last member list: it accepts only these IDs and addresses */
};
struct lost {
        uint64_t version; /* increases with each change; 0: there has been no recovery */
        uint64_t since;   /* the generation that the last recovery forced */
        int old_key;      /* LOST_KEY_DUE, then the ID of the key being replaced, then 0 */
        size_t n;
        struct lost_machine v[LOST_MAX];
};

/* ---- lost_store.c: blocking ---- */

/* Gets the member list that a recovery on this machine starts from: the newest of root's list, the agent's
 * copies and `other` (from a snapshot; may be NULL). Generation 0 means that there is none. Changes
 * nothing. */
[[nodiscard]] int lost_last_list(const char *root, const struct config *c, const struct vrrp_list *other,
                                 struct vrrp_list *ret, struct error *e);
/* Marks all other machines in that list as lost, and makes this machine the only member. Only writes
 * files, and may be repeated. triarch-reconcile must not be running. A running agent applies the result
 * immediately, and reconcile_once() copies both lists into an etcd that has no keys below /triarch/.
 * Returns -EPERM if this machine is retired. */
[[nodiscard]] int lost_recover(const char *root, const struct config *c, const struct vrrp_list *other,
                               struct error *e);

/* These read the list from disk or from etcd. *ret is all zero if there is none. ret_revision may be NULL. */
[[nodiscard]] int lost_load(const char *root, struct lost *ret, struct error *e);
[[nodiscard]] int lost_read(const struct etcd_client *client, struct lost *ret, uint64_t *ret_revision,
                            struct error *e);
[[nodiscard]] int lost_store(const char *root, const struct lost *l, struct error *e);
/* Writes the list to etcd. Returns the same values as etcd_put_if(). */
[[nodiscard]] int lost_write(const struct etcd_client *client, const struct lost *l, uint64_t revision,
                             struct error *e);
/* Removes the machine with this name or address, which can no longer come back. Returns 1 if it was in
 * etcd's list, and 0 if it was not. */
[[nodiscard]] int lost_forget(const struct etcd_client *client, const char *machine, struct error *e);

/* ---- lost.c: pure ---- */

/* Returns 0, -EBADMSG or -EPROTO. */
int lost_parse(const char *text, size_t size, struct lost *ret);
char *lost_render(const struct lost *l); /* NULL: out of memory */
/* Returns the index of the machine with this name or address, or -1. */
int lost_find(const struct lost *l, const char *machine);
/* Tests whether the machine with this node IP and this list on its disk is lost. A new machine at a lost
 * machine's address has no list, or a list from after the recovery. */
bool lost_has_machine(const struct lost *l, const struct vrrp_ip *node_ip, const struct vrrp_list *own);
void lost_drop(struct lost *l, size_t i);
/* Returns the wall clock time of the last recovery, or 0 if there was none. Releases whose generations did
 * not follow the time give a date in 1970. */
int64_t lost_recovered_s(const struct lost *l);
/* Plans a recovery on `self`, starting from the list `last`. Adds the lost machines to *l and creates the
 * new member list. Its generation follows the time, so that the later of two independent recoveries wins.
 * Within a second, the newer `last` or the later master in it wins. Returns -E2BIG if there are too many lost
 * machines. */
int lost_plan(struct lost *l, const struct vrrp_list *last, const struct vrrp_list_member *self,
              uint64_t now_s, struct vrrp_list *ret);

#endif
