/* The removal of another master from the cluster, which happens only on an operator's command. Blocking;
 * it prints its progress to standard output. Each call may be repeated after an interruption, on any
 * master.
 *
 * The removal holds the maintenance lock (agent/lifecycle/maintenance/lock_rules.h) in the name of the
 * leaving master, from its drain or removal_remove_member() to removal_finish(). Nothing else can therefore
 * stop a master while the cluster is one member short, and a second removal waits. During that time
 * REMOVAL_PREFIX identifies the leaving master, which is no longer in etcd's member list. */
#ifndef AGENT_REMOVE_REMOVAL_H
#define AGENT_REMOVE_REMOVAL_H

#include "agent/lifecycle/maintenance/lock_record.h"
#include "agent/lifecycle/remove/membership.h"
#include "agent/state/members/reconcile.h"

#define REMOVAL_STEP   "remove"            /* in the lock record */
#define REMOVAL_PREFIX "/triarch/leaving/" /* + id, 16 hex digits: as in agent/state/members/master_ref.h */
#define REMOVAL_CONSENT_PREFIX "/triarch/upkeep/consent/" /* + id: as in losses.h */

struct removal {
        struct reconcile x;
        const char *endpoint; /* of the probe; borrowed */
        struct membership members;
        struct lock_record lock; /* as it was before the probe */
        uint64_t lock_revision;
        struct master_ref open[ETCD_MAX_MEMBERS]; /* unfinished removals */
        size_t n_open;
        bool rotated_key; /* by removal_finish() */
};

/* Reads the state without changing anything. `endpoint` is as in reconcile_init(). Without a quorum, only
 * the membership is filled. */
[[nodiscard]] int removal_probe(struct removal *r, const struct config *c, const char *endpoint,
                                struct error *e);
/* Prints the quorum as it is now, and as it would be without `old` (may be NULL). */
void removal_print_quorum(const struct removal *r, const struct membership_master *old, FILE *to);
/* Returns -EBUSY with *e if another master holds the lock. */
[[nodiscard]] int removal_check_lock(const struct removal *r, const struct master_ref *old, struct error *e);
/* Acquires the lock in the name of `old`. Returns -EBUSY if the lock has changed since the probe. */
[[nodiscard]] int removal_acquire_lock(struct removal *r, const struct master_ref *old, const char *step,
                                       struct error *e);

/* Pass the answer to `master replace` on to the join that removes the master. *ret is malloc'ed, and is "" if
 * there is none. */
[[nodiscard]] int removal_store_consent(const struct removal *r, const struct master_ref *old,
                                        const char *consent, struct error *e);
[[nodiscard]] int removal_load_consent(const struct removal *r, const struct master_ref *old, char **ret,
                                       struct error *e);

/* Removes the master from the VIP's member list, then from etcd. The caller has checked the membership.
 * -EBUSY means that nothing was changed, because another master holds the lock or has held it since the
 * probe. */
[[nodiscard]] int removal_remove_member(struct removal *r, const struct master_ref *old, struct error *e);
/* Deletes the master's Kubernetes objects, unless a successor has its name or node IP. */
[[nodiscard]] int removal_clean(struct removal *r, const struct master_ref *old, struct error *e);
/* Calls removal_clean(), rotates the VIP key, and releases the lock. */
[[nodiscard]] int removal_finish(struct removal *r, const struct master_ref *old, struct error *e);

#endif
