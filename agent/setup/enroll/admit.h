/* Admission of a joining node: the checks listed in server.h, followed by building the payload. Private to
 * server.c. */
#ifndef AGENT_ENROLL_ADMIT_H
#define AGENT_ENROLL_ADMIT_H

#include "agent/setup/enroll/server.h"

enum { BUSY_RETRY_S = 2 };

/* The state of one connection, starting with its request. */
struct session {
        const struct enroll_server *server;
        const char *peer;
        struct enroll_request request;
        struct pki_transcript transcript;
        uint8_t kp[PKI_KP_SIZE];
        int64_t sent_ns, received_ns; /* our clock before and after the joiner's request */
        struct etcd_client etcd;
        struct token_store store;
        struct token token;
        struct etcd_members members;
        int64_t generation;            /* the current one; 0: unknown */
        struct enroll_refusal refusal; /* filled by the check that fails */
        bool wrong;                    /* the token or its proof is wrong */
};

/* Returns 0 after consuming one use of the token; the caller owns *ret. Returns -EACCES with the reason in
 * session->refusal. */
int enroll_admit(struct session *session, struct enroll_grant *ret);

#endif
