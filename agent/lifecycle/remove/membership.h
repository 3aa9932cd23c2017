/* The membership: the current state of all masters, for listing, removing or replacing one. It combines
 * etcd's member list, a probe of each master (agent/lifecycle/maintenance/probe.h), and the local agent's
 * view. It also works on a machine that is not a master yet. */
#ifndef AGENT_REMOVE_MEMBERSHIP_H
#define AGENT_REMOVE_MEMBERSHIP_H

#include "agent/lifecycle/maintenance/delay.h"
#include "agent/lifecycle/maintenance/probe.h"
#include "agent/state/members/master_ref.h"

struct membership_master {
        struct master_ref who; /* named after its address if its etcd has never started */
        char client_url[256];
        bool self, learner, leads;
        bool up;      /* counts toward the quorum; with an external etcd: serving or reachable */
        bool answers; /* its etcd or API server responds, healthy or not */
        bool serves;
        struct delay delay;
        bool unreachable; /* has a VIP vote, and the local agent cannot reach it, or is down here */
        bool owner;       /* holds a VIP */
        char why[PROBE_REASON_SIZE]; /* why it is not up or not serving, or "" */
};
struct membership {
        struct membership_master v[ETCD_MAX_MEMBERS]; /* sorted by name */
        size_t n;
        bool external;
        bool agreed;   /* false: etcd has no quorum, and this is the queried member's own list */
        bool minority; /* not agreed, because that list is too short (agent/state/members/minority.h) */
};

/* Reads the membership, blocking for a few seconds. Errors are as in agent/base/clients/etcd.h. */
[[nodiscard]] int membership_read(const struct config *c, const struct etcd_client *client,
                                  struct membership *ret, struct error *e);

/* ---- membership_check.c: pure ---- */

const struct membership_master *membership_by_id(const struct membership *all, uint64_t id);
/* Finds a master with master_ref_is(). */
const struct membership_master *membership_find(const struct membership *all, const char *word);

struct membership_count {
        size_t voters, up, needed;                          /* needed: a majority of the voters */
        size_t reachable, full, serving;                    /* among the voters; full: not witnesses */
        const struct membership_master *down, *unreachable; /* one example of each, or NULL */
};
/* Counts the masters, excluding `without`, which may be NULL. */
struct membership_count membership_count(const struct membership *all,
                                         const struct membership_master *without);

/* Returns 0 if a majority of the masters confirms the membership, or -EBUSY with the remedy in *e. */
[[nodiscard]] int membership_check_agreed(const struct membership *all, struct error *e);
/* Return 0, or -EBUSY with the reason and the remedy in *e. `old` is NULL if the master is no longer a
 * member. */
[[nodiscard]] int membership_may_remove(const struct membership *all, const struct membership_master *old,
                                        struct error *e);
[[nodiscard]] int membership_may_replace(const struct membership *all, const struct membership_master *old,
                                         bool destroyed, struct error *e);
/* Does the same for a machine whose join is unfinished, so its agent and its API server do not count. */
[[nodiscard]] int membership_may_undo_join(const struct membership *all, const struct membership_master *self,
                                           struct error *e);

#endif
