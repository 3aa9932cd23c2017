/* Reconciliation of the VIP's member list with etcd's members (lease rule 12). With an external etcd,
 * "etcd's members" here means the list of masters (agent/state/members/masters.h). The root services do this
 * work for the agent, which has no access to etcd. The functions block; they are for commands and
 * services, never for the agent's loop.
 *
 * etcd has the newest list (vip_record.h). On each master, the agent uses TRIARCH_MEMBERS_FILE. Below
 * VIP_ETCD_SEEN, each master records the list that its agent uses, or the list on disk if no agent is
 * running. These two can differ: a frozen agent may still hold a lease under the previous list.
 *
 * A joining master adds itself after etcd has promoted it. A leaving master removes itself before etcd
 * removes it. If etcd loses a member in any other way, the first master that notices removes the entry. */
#ifndef AGENT_MEMBERS_RECONCILE_H
#define AGENT_MEMBERS_RECONCILE_H

#include "agent/base/clients/etcd.h"
#include "agent/base/config/settings.h"
#include "agent/state/members/vip_record.h"

struct reconcile {
        const char *root;
        const struct config *config;
        struct vrrp_ip self; /* this machine's advertise address */
        struct etcd_files files;
        struct etcd_client client;
        bool endpoint_given;                           /* do not try other endpoints */
        uint64_t at;                                   /* etcd revision at the start of the last pass */
        void (*say)(void *userdata, const char *text); /* logs changes; may be NULL */
        void *userdata;
        bool agent; /* an agent may be running here: report the list that it uses, not the file */
};

/* Initializes *x. `endpoint` NULL selects this machine's own etcd. All arguments are borrowed, and nothing
 * needs to be freed. */
[[nodiscard]] int reconcile_init(struct reconcile *x, const char *root, const struct config *config,
                                 const char *endpoint, struct error *e);
/* Runs one reconciliation pass. Returns 0 if everything is in sync, 1 if a change must wait until other
 * members have the current list (call again soon), -EAGAIN if etcd is unavailable, or another negative
 * errno. */
[[nodiscard]] int reconcile_once(struct reconcile *x, struct error *e);
/* Waits up to timeout_ms for a change in etcd since reconcile_once(). Returns 1 after a change, 0 on
 * timeout, or a negative errno. */
[[nodiscard]] int reconcile_wait(struct reconcile *x, unsigned timeout_ms, struct error *e);

/* Writes etcd's current list to the file, for an agent that is about to start. Returns -ENOENT if etcd has
 * no list yet. */
[[nodiscard]] int reconcile_fetch(struct reconcile *x, struct error *e);
/* Stores the ID under which reconcile_enter() will list this machine, for its agent (TRIARCH_MEMBER_ID).
 * Returns -EAGAIN if the machine is not a voting member yet. */
[[nodiscard]] int reconcile_note_id(struct reconcile *x, struct error *e);
/* Tries once to add this machine to the list, as the voting etcd member at its address. Returns 1 if it is
 * listed, or 0 if it is not listed yet; *e then says why. */
[[nodiscard]] int reconcile_enter(struct reconcile *x, struct error *e);
/* Tries once to remove this machine from the list. The removal is complete when a majority of the
 * remaining members has the new list on disk. Returns the same values as reconcile_enter(). The last
 * member is never removed. */
[[nodiscard]] int reconcile_leave(struct reconcile *x, struct error *e);
/* Does the same for another master, given its ID in masters_list(). Writes no local file. May also return
 * -EAGAIN. */
[[nodiscard]] int reconcile_expel(struct reconcile *x, uint64_t master, struct error *e);
/* Adds this machine to the list again if it is a voting etcd member but is not listed, and no init, join
 * or reset is running here. Returns the same values as reconcile_once(). */
[[nodiscard]] int reconcile_return(struct reconcile *x, struct error *e);

/* Keeps this machine's entry in the list while a repair replaces its etcd member. The reservation expires
 * after 15 minutes; reconcile_return() then restores the entry. */
[[nodiscard]] int reconcile_reserve(struct reconcile *x, struct error *e);
[[nodiscard]] int reconcile_unreserve(struct reconcile *x, struct error *e);
/* Assigns this machine's entry, if it has one, to a new etcd member. The generation does not change. */
[[nodiscard]] int reconcile_rebind(struct reconcile *x, uint64_t member, struct error *e);

/* Returns 1 if the operator has marked the master with this ID for removal. */
[[nodiscard]] int reconcile_marked(const struct etcd_client *client, uint64_t id, struct error *e);
/* Asks the other masters' etcd members whether the cluster continues without this machine. The local
 * member may be down, or may belong to an abandoned cluster. If so, writes TRIARCH_RETIRED_FILE and
 * returns -EOWNERDEAD with the reason, as reconcile_once() does from then on. Returns 0 if all of them
 * deny it, and 1 if some did not respond. */
[[nodiscard]] int reconcile_ask_others(struct reconcile *x, struct error *e);

/* These manage the VIP key of the sealed transport, which is the same on all masters. reconcile_keys()
 * copies etcd's keys to this machine's file, or the file to an etcd that has no keys.
 * reconcile_rotate_keys() replaces the key in three steps (accept-new, send-new, drop-old). Each step
 * waits until every listed member's agent has loaded the previous one. It first completes an interrupted
 * rotation, so no earlier key remains. Returns -ETIMEDOUT, naming the member that it waited for, or -EBUSY
 * while lost machines need the old key (lost.h). */
[[nodiscard]] int reconcile_keys(struct reconcile *x, uint64_t *ret_revision, struct error *e);
[[nodiscard]] int reconcile_rotate_keys(struct reconcile *x, struct error *e);
#endif
