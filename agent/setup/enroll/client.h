/* The enrollment client, which connects to a master and returns the decrypted payload. All calls block. */
#ifndef AGENT_ENROLL_CLIENT_H
#define AGENT_ENROLL_CLIENT_H

#include "agent/setup/enroll/conn.h"

enum { ENROLL_ADDRESS_SIZE = 46 };

/* Calls tcp_connect(), and stores the local address in canonical form. A failure is EXIT_FAILED, and the
 * message names the target. */
[[nodiscard]] int enroll_connect(const char *host, uint16_t port, const char *local, unsigned timeout_ms,
                                 char ret_local[ENROLL_ADDRESS_SIZE], struct error *e);

struct enroll_joiner {
        const char *token, *node_name, *address; /* address: from enroll_connect(), or advertised */
        struct enroll_node_ips node_ips;
        enum enroll_role role;
        const char *csr; /* a worker's kubelet CSR in PEM, else NULL */
        const struct tls_pins *pins;
        uint8_t priv[PKI_X25519_SIZE], pub[PKI_X25519_SIZE];
        int64_t (*clock_ns)(void *userdata); /* this node's clock: enroll_clock_now() */
        void *userdata;
};
struct enroll_result {
        struct enroll_payload payload;        /* owned; set if granted */
        char cluster_id[PKI_CLUSTER_ID_SIZE]; /* of the pinned CA */
        struct enroll_refusal refusal;        /* set if the server refused (-EACCES) */
        bool sent; /* the request was sent, so the token may be bound to this joiner's key */
};
/* Performs one exchange. Returns 0, -EACCES if the server refused (*e has its message), -EIO if this side
 * rejected the server, or another negative errno if the connection failed. */
[[nodiscard]] int enroll_request_payload(int fd, const struct enroll_joiner *j, struct enroll_result *ret,
                                         struct error *e);
/* Computes the pin of the cluster CA in the payload. May return -EBADMSG. */
int enroll_payload_pin(const struct enroll_payload *payload, char out[PKI_PIN_SIZE]);

#endif
