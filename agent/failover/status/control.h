/* An HTTP server on the event loop, for the control socket and the TCP port. It runs libmicrohttpd
 * without a thread, with its epoll descriptor as one low-priority event source. The number of connections,
 * their memory and their idle time are limited, so that a stuck client cannot affect others. Each TCP
 * server also has a bounded share of the loop's time. Every GET route also supports HEAD. */
#ifndef AGENT_STATUS_CONTROL_H
#define AGENT_STATUS_CONTROL_H

#include "agent/base/util/macros.h"
#include <stdint.h>
#include <systemd/sd-event.h>

enum { CONTROL_BODY_MAX = 4096, CONTROL_LATER = 1 /* a value for control_page.status */ };

struct control_ticket; /* a request that has no response yet */
struct control_request {
        const char *body; /* of a POST; NUL-terminated after `size` bytes */
        size_t size;
        struct control_ticket *ticket;
};
struct control_page {    /* set by the handler; body is malloc'ed, and the server frees it */
        unsigned status; /* CONTROL_LATER: control_answer() will respond */
        const char *type;
        char *body;
        size_t size;
};
struct control_route { /* a table ends with a NULL method */
        const char *method, *path;
        bool needs_root; /* the peer's UID must be 0 (SO_PEERCRED) */
        /* Called from the loop with *ret zeroed. */
        void (*fn)(void *userdata, const struct control_request *q, struct control_page *ret);
};

struct control;
/* Listens on a Unix socket with mode 0660, and replaces a stale socket file. Returns -EADDRINUSE if
 * another server is listening. */
int control_new_unix(sd_event *loop, const char *path, const struct control_route *routes, void *userdata,
                     struct control **ret);
/* Listens on 127.0.0.1:port. Rejects requests whose Host header is not a loopback name, to prevent DNS
 * rebinding. Routes that need root are not available. */
int control_new_loopback(sd_event *loop, uint16_t port, const struct control_route *routes, void *userdata,
                         struct control **ret);
/* Listens on the port of a loopback server, on all other addresses: AF_INET for IPv4, AF_INET6 for IPv4 and
 * IPv6. Other machines may connect, so this server has its own limits.
 * Routes that need root are not available. */
int control_new_remote(const struct control *loopback, int family, const struct control_route *routes,
                       struct control **ret);
/* Returns the value of an argument in the request's URL, or NULL. Borrowed. */
const char *control_argument(const struct control_request *q, const char *name);
/* Queues *page as the response to a deferred request, and calls no handler. Call it once, before
 * control_free(), and not from the request's handler. */
void control_answer(struct control_ticket *ticket, struct control_page *page);
/* Frees the server, and calls no handler. Deferred requests get 503, and new ones no response. */
void control_free(struct control *c);
DEFINE_CLEANUP(struct control *, control_free)

/* Sets the response to {"error": TEXT} with this status. */
void control_refuse(struct control_page *ret, unsigned status, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Returns true for "localhost", "127.0.0.1" and "[::1]", with or without a port, and false for NULL. Pure. */
bool control_host_allowed(const char *host);

#endif
