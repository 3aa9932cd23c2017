/* The cleaner: a child process that removes the agent's addresses as soon as the agent crashes or is killed,
 * and also when the agent is frozen.
 *
 * The guard thread dies or freezes with the agent. The unit's ExecStopPost= removes the addresses too, but on
 * a busy machine it starts only after the lease has expired and another master has added them. The addresses'
 * lifetime in the kernel is long, because it must outlast a held RTNL lock. */
#ifndef AGENT_DAEMON_CLEANER_H
#define AGENT_DAEMON_CLEANER_H

#include "agent/base/config/settings.h"
#include <sys/types.h>

enum { CLEANER_FEED_US = 700000 };

struct cleaner {
        pid_t pid; /* 0: not started */
        int timer; /* a timerfd that both processes share */
};

/* Forks the cleaner. Call it from the main thread before the agent has other threads, sockets or keys, so
 * that the child holds none of them. Returns 0 or a negative errno. */
int cleaner_start(const struct config *c, struct cleaner *ret);
/* Tells the cleaner that the addresses belong to this agent. Until then, it removes nothing. */
void cleaner_arm(const struct cleaner *cleaner);
/* Tells the cleaner, without waking it, that the agent runs. After the first call, call it at least every
 * CLEANER_FEED_US. The cleaner removes the addresses 2 s after the last call. */
void cleaner_feed(const struct cleaner *cleaner);
/* Stops the cleaner without removing anything. Accepts a zeroed struct. */
void cleaner_stop(struct cleaner *cleaner);

#endif
