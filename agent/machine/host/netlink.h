/* A blocking netlink request. */
#ifndef AGENT_HOST_NETLINK_H
#define AGENT_HOST_NETLINK_H

#include "agent/base/util/macros.h"
#include <libmnl/libmnl.h>

DEFINE_CLEANUP(struct mnl_socket *, mnl_socket_close)

/* Sends a request, and reads until its acknowledgment or the end of its dump. `on_message` may be NULL.
 * Returns 0 or a negative errno. */
int netlink_transact(struct mnl_socket *nl, const struct nlmsghdr *h, mnl_cb_t on_message, void *userdata);

#endif
