/* The TCP connection below a TLS client. */
#ifndef AGENT_TLS_TCP_H
#define AGENT_TLS_TCP_H

#include <stdint.h>

/* Connects to `host` (a name or an address) from `local` (NULL: any), trying each of its addresses in order.
 * Returns the socket or a negative errno. If the name does not resolve, sets the optional *ret_unresolved to
 * the resolver's message. */
int tcp_connect(const char *host, uint16_t port, const char *local, unsigned timeout_ms,
                const char **ret_unresolved);

#endif
