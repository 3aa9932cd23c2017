/* The listening sockets of the agent's HTTP endpoints. Each function returns a non-blocking socket that
 * the caller owns, or a negative errno. */
#ifndef AGENT_STATUS_CONTROL_LISTEN_H
#define AGENT_STATUS_CONTROL_LISTEN_H

#include <stdint.h>

/* Creates the socket with mode 0660, and replaces a stale socket file. Returns -EADDRINUSE if another
 * server is listening. */
int control_listen_unix(const char *path);
int control_listen_loopback(uint16_t port);
/* Listens on the port of the socket `loopback`, on all addresses. Connections to 127.0.0.1 still arrive at
 * `loopback`, because the kernel prefers the exact address. AF_INET6 includes IPv4, and means only IPv4 on a
 * kernel without IPv6. */
int control_listen_beside(int loopback, int family);

#endif
