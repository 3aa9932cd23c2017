/* TLS 1.3 for enrollment, client and server. Calls block, with one deadline for the whole connection.
 * Session tickets and client certificates are not used.
 *
 * The joiner trusts only the pin. The server sends its chain including the CA, and the CA whose public key
 * has the pinned hash becomes the only trust anchor. Validity periods are ignored, because the joiner's
 * clock may be wrong; the clocks are compared in the next step. The leaf must be a serving certificate and
 * not a CA. It must contain the URI triarch://CLUSTER-ID/enroll; otherwise any kubelet's serving
 * certificate could be used to collect tokens.
 *
 * This uses OpenSSL directly. libmicrohttpd, which serves the agent's pages, would pull in GnuTLS for TLS,
 * and can stop serving permanently at its connection limit. */
#ifndef AGENT_ENROLL_TLS_H
#define AGENT_ENROLL_TLS_H

#include "agent/base/common/error.h"
#include "agent/setup/enroll/proto.h"
#include <openssl/ssl.h>

DEFINE_CLEANUP(SSL_CTX *, SSL_CTX_free)

enum { ENROLL_MAX_PINS = 4 };
struct enroll_pins {
        char v[ENROLL_MAX_PINS][PKI_PIN_SIZE]; /* lower case */
        size_t n;
};
/* Parses "sha256:HEX[,sha256:HEX...]" from the command line. Returns -EINVAL with *e (EXIT_INPUT). */
int enroll_pins_parse(const char *text, struct enroll_pins *ret, struct error *e);

/* Verifies the server's certificate against the pins. Returns 0 and the cluster ID, or -EIO with the
 * reason in *e. */
int enroll_verify_server(X509 *leaf, STACK_OF(X509) * chain, const struct enroll_pins *pins,
                         char ret_cluster_id[PKI_CLUSTER_ID_SIZE], struct error *e);

struct enroll_trust {
        struct enroll_pins pins;
        char cluster_id[PKI_CLUSTER_ID_SIZE]; /* set by a successful handshake */
        struct error refusal;                 /* set if the joiner rejects the server */
};
/* `trust` must outlive the context. */
int enroll_tls_client(struct enroll_trust *trust, SSL_CTX **ret, struct error *e);
int enroll_tls_server(const char *crt_file, const char *key_file, const char *ca_file, SSL_CTX **ret,
                      struct error *e);

struct enroll_conn {
        SSL *ssl;
        int fd;              /* borrowed, made non-blocking */
        size_t max;          /* size limit for received messages; a server's peers are unauthenticated */
        int64_t deadline_us; /* CLOCK_MONOTONIC */
};
/* Performs the handshake. Returns -ETIMEDOUT at the deadline, and -ECONNRESET or another errno if the peer
 * disconnected or does not speak TLS. */
int enroll_conn_open(struct enroll_conn *c, SSL_CTX *ctx, int fd, bool server, unsigned timeout_ms,
                     struct error *e);
/* Write or read exactly `size` bytes, for any protocol. They fail like enroll_conn_open(). */
int enroll_conn_write(struct enroll_conn *c, const void *data, size_t size, struct error *e);
int enroll_conn_read(struct enroll_conn *c, void *data, size_t size, struct error *e);
int enroll_conn_send(struct enroll_conn *c, const struct enroll_message *m, struct error *e);
/* Receives one message, which the caller frees with enroll_message_done(). Returns -EBADMSG or -EMSGSIZE
 * if it is malformed. */
int enroll_conn_recv(struct enroll_conn *c, struct enroll_message *ret, struct error *e);
int enroll_conn_exporter(struct enroll_conn *c, uint8_t out[PKI_EXPORTER_SIZE]);
/* Shuts the connection down, and waits (within the deadline) until the peer has read what was sent. */
void enroll_conn_close(struct enroll_conn *c);

#endif
