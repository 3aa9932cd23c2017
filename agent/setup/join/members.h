/* The steps for the VIP member list. They do nothing unless the VIP is elected by majority. */
#ifndef AGENT_JOIN_MEMBERS_H
#define AGENT_JOIN_MEMBERS_H

#include "agent/setup/join/context.h"

/* Fetches the list for the agent. */
[[nodiscard]] int join_members_fetch(struct join *join, struct error *e);
/* Adds this machine to the list. */
[[nodiscard]] int join_members_enter(struct join *join, struct error *e);
/* Prints a warning for the closing text if the stored list tolerates too few failures. */
void join_members_print_warning(const struct join *join);

#endif
