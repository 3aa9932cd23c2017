/* A TLS connection of a client or server, and its framing. Calls block until a deadline. */
#ifndef AGENT_TLS_CONN_H
#define AGENT_TLS_CONN_H

#include "agent/base/tls/context.h"

struct tls_conn {
        SSL *ssl;
        int fd;              /* borrowed, made non-blocking */
        unsigned call_ms;    /* if set, each read and write moves the deadline this far ahead */
        int64_t deadline_us; /* CLOCK_MONOTONIC */
};
/* Performs the handshake. Returns -ETIMEDOUT at the deadline, and -ECONNRESET or another errno if the peer
 * disconnected or does not speak TLS. */
[[nodiscard]] int tls_conn_open(struct tls_conn *c, SSL_CTX *ctx, int fd, bool server, unsigned timeout_ms,
                                struct error *e);
/* Write or read exactly `size` bytes, for any protocol. They fail like tls_conn_open(). */
[[nodiscard]] int tls_conn_write(struct tls_conn *c, const void *data, size_t size, struct error *e);
[[nodiscard]] int tls_conn_read(struct tls_conn *c, void *data, size_t size, struct error *e);
/* Shuts the connection down, and waits (within the deadline) until the peer has read what was sent. */
void tls_conn_close(struct tls_conn *c);

/* A frame is a 32-bit big-endian length, followed by that many bytes. */
enum { TLS_HEADER = 4, TLS_FRAME_MAX = 256 * 1024 };
void tls_header_put(uint8_t out[TLS_HEADER], size_t size);
/* Decodes the size of the message. Returns 0, or -EMSGSIZE if the size is 0 or above TLS_FRAME_MAX. */
int tls_header_get(const uint8_t in[TLS_HEADER], size_t *ret_size);
[[nodiscard]] int tls_conn_send(struct tls_conn *c, const void *data, size_t size, struct error *e);
/* Receives one frame. Returns -EMSGSIZE, without setting *e, if it is empty or larger than `max`. */
[[nodiscard]] int tls_conn_recv(struct tls_conn *c, void *data, size_t max, size_t *ret_size,
                                struct error *e);

#endif
