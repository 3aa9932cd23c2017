/* The cleaner: a child process that removes the leased addresses as soon as the agent crashes or is killed.
 *
 * The guard thread dies with the agent. The unit's ExecStopPost= removes the addresses too, but on a busy
 * machine it starts only after the lease has expired and another master has added them. */
#ifndef AGENT_DAEMON_CLEANER_H
#define AGENT_DAEMON_CLEANER_H

#include "agent/base/config/settings.h"
#include <sys/types.h>

/* Forks the cleaner, and returns its PID or a negative errno. Call it from the main thread before the agent
 * has other threads, sockets or keys, so that the child holds none of them. */
pid_t cleaner_start(const struct config *c);
/* Tells the cleaner that the addresses belong to this agent. Until then, it removes nothing. */
void cleaner_arm(pid_t cleaner);
/* Stops the cleaner without removing anything. Accepts the result of a failed start. */
void cleaner_stop(pid_t cleaner);

#endif
