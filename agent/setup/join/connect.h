/* The connection to the master. Its source address becomes the node IP. */
#ifndef AGENT_JOIN_CONNECT_H
#define AGENT_JOIN_CONNECT_H

#include "agent/setup/join/run.h"

enum { JOIN_CONNECT_MS = 10000 };

/* Connects to the master from the node IP, which it chooses unless it is given. Returns as enroll_connect()
 * does. */
int join_connect(const struct join *join, char ret_node_ip[ENROLL_ADDRESS_SIZE], struct error *e);

#endif
