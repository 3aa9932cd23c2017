/* A connection that stays open between requests. A TLS handshake costs about twenty times as much CPU as a
 * small request, so a process that polls a server keeps one of these. It holds a connection each to up to
 * five servers. It starts zeroed, and one thread uses it at a time.
 *
 * Use it only for reads: libcurl repeats a request if it finds that the server has closed the connection. */
#ifndef AGENT_CLIENTS_KEPT_CONNECTION_H
#define AGENT_CLIENTS_KEPT_CONNECTION_H

struct kept_connection {
        void *easy; /* libcurl's handle, which owns the connection */
};

/* Returns a libcurl handle with default options, or NULL if out of memory. If `k` is NULL, the handle is
 * new and its connection is closed after the request. */
void *kept_connection_take(struct kept_connection *k);
/* Returns a handle, which may be NULL, to the same `k`. */
void kept_connection_return(struct kept_connection *k, void *easy);
void kept_connection_done(struct kept_connection *k);

#endif
