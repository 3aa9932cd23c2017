/* Mutual TLS 1.3 between masters, for the log server.
 *
 * Both sides present a serving certificate of the cluster's CA that only a master or witness has: the
 * enrollment server's or, with an external CA, the API server's. Every existing cluster has one of them, so
 * nothing has to be issued. The certificate must allow server authentication and have exactly that common
 * name. No kubeconfig qualifies, and the Kubernetes CSR API cannot issue such a certificate either: its only
 * signer for server authentication requires the name "system:node:...".
 *
 * The handshake ignores validity periods, because an expired certificate or a wrong clock is a reason to read
 * a master's logs. The server then applies log_tls_refusal() to the client. */
#ifndef AGENT_LOGS_TLS_H
#define AGENT_LOGS_TLS_H

#include "agent/base/tls/conn.h"
#include "agent/diagnostics/logs/masters.h"
#include "agent/diagnostics/logs/wire.h"

/* Creates the context for either side. `cert_dir` is certificatesDir, below `root`. */
[[nodiscard]] int log_tls_new(const char *root, const char *cert_dir, SSL_CTX **ret, struct error *e);
/* Returns why the client at the address `peer` may not read the logs, or NULL. Its certificate must be a
 * current master's, if those are known, and may be expired only if the server's own has expired too. */
const char *log_tls_refusal(const SSL *ssl, const char *peer, const struct log_masters *masters);

struct log_conn {
        struct tls_conn tls;
        unsigned timeout_ms; /* for each frame that is received, and each write */
        char *payload;
        size_t allocated;
};
/* Receives one frame of at most `max` bytes, which is valid until the next call. */
[[nodiscard]] int log_conn_recv(struct log_conn *c, size_t max, struct log_frame *ret, struct error *e);
/* Returns a buffered stream that writes to the connection, or NULL. Closing it leaves the connection open. */
FILE *log_conn_stream(struct log_conn *c);

#endif
