/* Enrollment messages on a TLS connection. */
#ifndef AGENT_ENROLL_CONN_H
#define AGENT_ENROLL_CONN_H

#include "agent/base/tls/conn.h"
#include "agent/setup/enroll/proto.h"

[[nodiscard]] int enroll_conn_send(struct tls_conn *c, const struct enroll_message *m, struct error *e);
/* Receives one message, which the caller frees with enroll_message_done(). Returns -EBADMSG or -EMSGSIZE
 * if it is malformed. */
[[nodiscard]] int enroll_conn_recv(struct tls_conn *c, struct enroll_message *ret, struct error *e);
int enroll_conn_exporter(struct tls_conn *c, uint8_t out[PKI_EXPORTER_SIZE]);

#endif
