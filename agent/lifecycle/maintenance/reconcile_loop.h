/* The main loop of triarch-reconcile.service. It keeps the VIP's member list in sync with etcd's voters. As
 * it always runs, it also moves etcd's leadership off a witness and watches for the NOSPACE alarm. */
#ifndef AGENT_MAINTENANCE_RECONCILE_LOOP_H
#define AGENT_MAINTENANCE_RECONCILE_LOOP_H

#include "agent/state/members/reconcile.h"

/* Runs until the process is killed. Prints errors and retries. `watch` runs after each pass, with a
 * time that starts as 0 and belongs to it. */
[[noreturn]] void reconcile_loop(struct reconcile *x, void (*watch)(uint64_t *due_us));

#endif
