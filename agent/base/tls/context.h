/* The TLS contexts of the enrollment, bundle and log services and their clients.
 *
 * This uses OpenSSL directly. libmicrohttpd, which serves the agent's pages, would pull in GnuTLS for TLS,
 * and can stop serving permanently at its connection limit. */
#ifndef AGENT_TLS_CONTEXT_H
#define AGENT_TLS_CONTEXT_H

#include "agent/base/tls/pins.h"
#include <openssl/ssl.h>

DEFINE_CLEANUP(SSL_CTX *, SSL_CTX_free)

/* Returns a context for TLS 1.3 without session resumption, or NULL. The caller sets up verification. */
SSL_CTX *tls_context_new(const SSL_METHOD *method);

struct tls_trust {
        struct tls_pins pins;
        char cluster_id[PKI_CLUSTER_ID_SIZE]; /* set by a successful handshake */
        struct error refusal;                 /* set if the client rejects the server */
};
/* Creates a client that verifies the server by the pins. `trust` must outlive the context. */
[[nodiscard]] int tls_context_client(struct tls_trust *trust, SSL_CTX **ret, struct error *e);
/* Creates a server that sends its CA along, and requests no client certificate. */
[[nodiscard]] int tls_context_server(const char *crt_file, const char *key_file, const char *ca_file,
                                     SSL_CTX **ret, struct error *e);

/* Returns the first error in OpenSSL's queue, which is the cause, and clears the queue. */
const char *tls_take_error(void);

#endif
