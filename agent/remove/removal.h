/* Taking another master out of the cluster, by an operator's command only. Blocking; says what it does on
 * standard output. Each call may be repeated after an interruption, on any master.
 *
 * The removal has the turn (agent/maintenance/lock_rules.h) in the leaver's name, from removal_take_out() to
 * removal_finish(). So nothing else stops a master while the cluster is one short, and of two removals one
 * waits. For that time REMOVAL_PREFIX has the leaver, whom etcd's members no longer tell. */
#ifndef AGENT_REMOVE_REMOVAL_H
#define AGENT_REMOVE_REMOVAL_H

#include "agent/maintenance/lock_record.h"
#include "agent/members/reconcile.h"
#include "agent/remove/roster.h"

#define REMOVAL_PREFIX "/triarch/leaving/" /* + id, 16 hex digits: as in agent/members/leaver.h */

struct removal {
        struct reconcile x;
        struct roster roster;
        struct lock_record turn; /* as it was before the look */
        uint64_t lock_revision;
        struct leaver open[ETCD_MAX_MEMBERS]; /* whose removal was begun and not finished */
        size_t n_open;
};

/* Changes nothing. endpoint: as of reconcile_init(). Without a quorum only the roster is filled. */
int removal_probe(struct removal *r, const struct config *c, const char *endpoint, struct error *e);
/* The quorum as it is, and without `old` (may be NULL). */
void removal_print_quorum(const struct removal *r, const struct roster_master *old, FILE *to);
/* -EBUSY with *e: another master has the turn. */
int removal_check_turn(const struct removal *r, const struct leaver *old, struct error *e);

/* Out of the address's list, then out of etcd; the caller has judged the roster. -EBUSY: nothing was changed,
 * for another has the turn, or had it since the look. */
int removal_take_out(struct removal *r, const struct leaver *old, struct error *e);
/* What Kubernetes keeps of it, unless a successor has its name or address. */
int removal_clean(struct removal *r, const struct leaver *old, struct error *e);
/* That, a new key for the address, and the turn is free. */
int removal_finish(struct removal *r, const struct leaver *old, struct error *e);

#endif
