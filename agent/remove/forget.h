/* What etcd has of the upkeep of another master, for whoever removes that master. Blocking. Errors as in
 * agent/clients/etcd.h, with *e; -EPROTO: a later release wrote the turn. */
#ifndef AGENT_REMOVE_FORGET_H
#define AGENT_REMOVE_FORGET_H

#include "agent/clients/etcd.h"
#include "agent/maintenance/lock_record.h"

/* The record and its revision; zeros where there is none. */
int upkeep_turn_read(const struct etcd_client *c, struct lock_record *ret, uint64_t *ret_revision,
                     struct error *e);
/* Who has the turn, and what it may stop. 1: ret->node has it; 0: nobody. */
int upkeep_holder(const struct etcd_client *c, struct lock_record *ret, struct error *e);

/* Of a master that is no member any more: its turn, what it has refuted, its state and its news. The turn of
 * another stays. May be repeated. 1: it had the turn; 0: it had not. */
int upkeep_forget(const struct etcd_client *c, const char *node, struct error *e);

#endif
