/* The protocol through which nodes get a bundle from a master, on TCP port 7646. It runs over TLS 1.3: the
 * server presents its enrollment certificate (agent/base/tls/pins.h), and the client a node certificate of
 * the cluster. Messages are framed as in agent/base/tls/conn.h, and a connection carries any number of
 * requests.
 *
 *   client  {"file": NAME, "offset": N}   NAME is a digest, or a Kubernetes version for its manifest
 *   server  {"size": N}                   followed by N bytes: the file from that offset on
 *           {"size": -1}                  this master has no such file
 *
 * A later release may add fields. */
#ifndef AGENT_BUNDLE_WIRE_H
#define AGENT_BUNDLE_WIRE_H

#include "agent/base/tls/conn.h"
#include "agent/machine/bundle/manifest.h"

enum { WIRE_MESSAGE_MAX = 1024, WIRE_HANDSHAKE_MS = 10000, WIRE_IDLE_MS = 60000 };

struct wire_request {
        char file[OCI_DIGEST];
        int64_t offset;
};
/* Parses a request. Returns -EBADMSG unless the name is a digest or a version, and so safe in a path. Pure.
 */
int wire_request_parse(const char *text, size_t size, struct wire_request *ret);

/* These fail like tls_conn_open(), or with -EBADMSG. */
[[nodiscard]] int wire_request_send(struct tls_conn *c, const char *file, uint64_t offset, struct error *e);
[[nodiscard]] int wire_request_recv(struct tls_conn *c, struct wire_request *ret, struct error *e);
[[nodiscard]] int wire_size_send(struct tls_conn *c, int64_t size, struct error *e);
[[nodiscard]] int wire_size_recv(struct tls_conn *c, int64_t *ret, struct error *e);

#endif
