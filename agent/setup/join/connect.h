/* The connection to the master. Its source address becomes the node IP. */
#ifndef AGENT_JOIN_CONNECT_H
#define AGENT_JOIN_CONNECT_H

#include "agent/setup/join/context.h"

enum { JOIN_CONNECT_MS = 10000 };

/* Connects to the master from the node IP, which it chooses unless it is given. Returns as enroll_connect()
 * does. */
[[nodiscard]] int join_connect(const struct join *join, char ret_node_ip[ENROLL_ADDRESS_SIZE],
                               struct error *e);
/* Connects like join_connect(), but not over the address family of the node IP `unusable`. Returns the
 * socket, or a negative errno if the node IP is given or the master cannot be reached that way. */
int join_connect_other_family(const struct join *join, const char *unusable,
                              char ret_node_ip[ENROLL_ADDRESS_SIZE]);
/* Returns the addresses that the kubelet will report besides `source`. `c` has this node's own settings. */
struct enroll_node_ips join_other_node_ips(const struct join *join, const struct config *c,
                                           const char *source);
/* Prints the warnings about a node IP (node_ip.h). */
void join_warn_about_node_ip(const struct join *join, const char *node_ip);

#endif
