#include "agent/base/tls/conn.h"
#include "agent/base/common/monotonic.h"
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/err.h>
#include <poll.h>

enum { LINGER_US = 2000000 };

/* Waits for the I/O that OpenSSL needs. Returns 0, or a negative errno if the connection has ended. */
static int wait_for(struct tls_conn *c, int result, struct error *e) {
        int64_t left_us = c->deadline_us - monotonic_us();
        struct pollfd p = { .fd = c->fd };

        switch (SSL_get_error(c->ssl, result)) {
        case SSL_ERROR_WANT_READ:
                p.events = POLLIN;
                break;
        case SSL_ERROR_WANT_WRITE:
                p.events = POLLOUT;
                break;
        case SSL_ERROR_ZERO_RETURN:
                error_set(e, EXIT_FAILED, "the peer closed the connection");
                return -ECONNRESET;
        default:
                error_set(e, EXIT_FAILED, "the connection failed: %s",
                          ERR_peek_error() ? tls_take_error() : "closed by the peer");
                return -ECONNRESET;
        }
        if (left_us > 0 && poll(&p, 1, (int)(left_us / 1000) + 1) != 0)
                return 0;
        error_set(e, EXIT_FAILED, "timed out waiting for the peer");
        return -ETIMEDOUT;
}

int tls_conn_open(struct tls_conn *c, SSL_CTX *ctx, int fd, bool server, unsigned timeout_ms,
                  struct error *e) {
        int flags = fcntl(fd, F_GETFL), n, r;

        *c = (struct tls_conn){ .ssl = SSL_new(ctx),
                                .fd = fd,
                                .deadline_us = monotonic_us() + (int64_t)timeout_ms * 1000 };
        if (!c->ssl || SSL_set_fd(c->ssl, fd) != 1)
                return error_file(e, -ENOMEM, NULL, "failed to initialize TLS: %s", tls_take_error());
        if (flags < 0 || fcntl(fd, F_SETFL, flags | O_NONBLOCK) < 0)
                return -errno;
        while ((n = server ? SSL_accept(c->ssl) : SSL_connect(c->ssl)) != 1)
                if ((r = wait_for(c, n, e)) < 0)
                        return r;
        return 0;
}

static void extend_deadline(struct tls_conn *c) {
        if (c->call_ms)
                c->deadline_us = monotonic_us() + (int64_t)c->call_ms * 1000;
}

int tls_conn_write(struct tls_conn *c, const void *data, size_t size, struct error *e) {
        const uint8_t *p = data;
        size_t done;
        int n, r;

        extend_deadline(c);
        for (; size > 0; p += done, size -= done) {
                done = 0;
                n = SSL_write_ex(c->ssl, p, size, &done);
                if (n != 1 && (r = wait_for(c, n, e)) < 0)
                        return r;
        }
        return 0;
}

int tls_conn_read(struct tls_conn *c, void *data, size_t size, struct error *e) {
        uint8_t *p = data;
        size_t done;
        int n, r;

        extend_deadline(c);
        for (; size > 0; p += done, size -= done) {
                done = 0;
                n = SSL_read_ex(c->ssl, p, size, &done);
                if (n != 1 && (r = wait_for(c, n, e)) < 0)
                        return r;
        }
        return 0;
}

void tls_header_put(uint8_t out[TLS_HEADER], size_t size) {
        uint32_t n = htonl((uint32_t)size);

        memcpy(out, &n, sizeof n);
}

int tls_header_get(const uint8_t in[TLS_HEADER], size_t *ret_size) {
        uint32_t n;

        memcpy(&n, in, sizeof n);
        n = ntohl(n);
        if (n == 0 || n > TLS_FRAME_MAX)
                return -EMSGSIZE;
        *ret_size = n;
        return 0;
}

int tls_conn_send(struct tls_conn *c, const void *data, size_t size, struct error *e) {
        uint8_t header[TLS_HEADER];
        int r;

        tls_header_put(header, size);
        return (r = tls_conn_write(c, header, sizeof header, e)) < 0 ? r : tls_conn_write(c, data, size, e);
}

int tls_conn_recv(struct tls_conn *c, void *data, size_t max, size_t *ret_size, struct error *e) {
        uint8_t header[TLS_HEADER];
        int r = tls_conn_read(c, header, sizeof header, e);

        if (r < 0)
                return r;
        if (tls_header_get(header, ret_size) < 0 || *ret_size > max)
                return -EMSGSIZE;
        return tls_conn_read(c, data, *ret_size, e);
}

/* Drains the input before closing. Unread input would turn the close into a TCP reset, which can discard
 * data that the peer has not read yet. The time is limited, so a peer cannot keep the connection open by
 * sending. */
static void linger(struct tls_conn *c) {
        int64_t end_us = monotonic_us() + LINGER_US;
        uint8_t rest[1024];
        size_t done;
        int n;

        if (c->deadline_us > end_us)
                c->deadline_us = end_us;
        do
                n = SSL_read_ex(c->ssl, rest, sizeof rest, &done);
        while ((n == 1 && monotonic_us() < end_us) || (n != 1 && wait_for(c, n, NULL) == 0));
}

void tls_conn_close(struct tls_conn *c) {
        if (!c->ssl)
                return;
        if (SSL_is_init_finished(c->ssl) && SSL_shutdown(c->ssl) == 0)
                linger(c);
        ERR_clear_error();
        SSL_free(c->ssl);
        c->ssl = NULL;
}
