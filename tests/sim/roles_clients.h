/* The clients in the world of usability_world.h, and the invariant of the fast rules (the reads, the
 * diversion and the verdict "stuck"): in every mode of nodeFailover, no client waits longer than without
 * them. A reset counts as an answer.
 *
 * A random history runs with and without the reads, and the longest waits are compared for each fault. There
 * are three exceptions, each with a limit of its own:
 *
 * - A diverted connection also depends on its target. If that fails, the reset comes within 3.5 s.
 * - In the cooldown after a move that only the fast rules made, the VIP serves within 10 s.
 * - Pods stay on a server that hangs, if two different masters have hung in turn before. */
#ifndef TESTS_SIM_ROLES_CLIENTS_H
#define TESTS_SIM_ROLES_CLIENTS_H

#include "tests/sim/usability_world.h"

/* Runs one history from the state of `w`, which must be healthy. Returns the violated claim, or NULL. */
const char *clients_compare_waits(struct us_world *w);

#endif
