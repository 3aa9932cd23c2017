/* The wait at the end of a master's or witness's join, so that `triarch status` right after it reports no
 * problem that is about to clear. */
#ifndef AGENT_JOIN_SETTLE_H
#define AGENT_JOIN_SETTLE_H

#include <jansson.h>

enum { JOIN_OBSTACLE_SIZE = 512 };

/* Waits up to 30 s until the agent's report has no obstacle, and otherwise prints a warning. It cannot fail,
 * because the machine has joined, and the obstacle may be another master. */
void join_settle(const char *socket_path, bool verbose);
/* Returns true, and describes the first obstacle, if the agent's report has one. Pure. */
bool join_find_obstacle(const json_t *report, char why[JOIN_OBSTACLE_SIZE]);

#endif
