/* The delay of an etcd member: how long each write would wait if the quorum needed that member. A slow member
 * is in sync, and harmless while the others form a majority, so only the agents' measurements show it. They
 * need the sealed transport. Pure. */
#ifndef AGENT_MAINTENANCE_DELAY_H
#define AGENT_MAINTENANCE_DELAY_H

#include "agent/lifecycle/maintenance/standby.h"

enum { DELAY_ENDLESS_MS = 1000000, DELAY_WHY_SIZE = 128 };

struct delay {
        unsigned ms;              /* 0: unknown */
        char why[DELAY_WHY_SIZE]; /* such as "its fsync takes 1500 ms" */
};

/* Returns a member's delay, as the local agent knows it. `name` NULL: this master. */
struct delay delay_of(const struct standby_state *agent, const char *name);
/* Does the same for a quorum without this master, whose other members must also reach each other. */
struct delay delay_without_self(const struct standby_state *agent, const char *name);

/* Tells whether writes would fail if the quorum needed a member instead of the one that stops. That is never
 * so for the slowest member, so a fault that all share blocks no maintenance. */
bool delay_is_harmful(unsigned ms, unsigned stopping_ms);
/* Tells whether a member should neither get etcd's leadership nor serve the lock. `name` may be NULL. */
bool delay_is_noticeable(const struct standby_state *agent, const char *name);

#endif
