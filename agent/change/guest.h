/* This master's part in a change, for the runner of upkeep: it reads what is declared, and goes the next step
 * toward it. Whatever was interrupted, the next look finds from the record and the files. */
#ifndef AGENT_CHANGE_GUEST_H
#define AGENT_CHANGE_GUEST_H

#include "agent/upkeep/runner.h"

/* Borrows c. NULL: no memory. */
struct runner_guest *guest_new(const struct config *c);

#endif
