/* Whether a joiner is let in, and with what: the checks of server.h, then the bundle. For server.c alone. */
#ifndef AGENT_ENROLL_ADMIT_H
#define AGENT_ENROLL_ADMIT_H

#include "agent/enroll/server.h"

enum { BUSY_RETRY_S = 2 };

/* One connection, from its request on. */
struct session {
        const struct enroll_server *s;
        const char *peer;
        struct enroll_request q;
        struct pki_transcript transcript;
        uint8_t kp[PKI_KP_SIZE];
        int64_t sent_ns, received_ns; /* our clock around the joiner's answer */
        struct etcd_client etcd;
        struct token_store store;
        struct token token;
        struct etcd_members members;
        struct enroll_refusal refusal; /* filled by the check that fails */
        bool wrong;
};

/* 0: a use of the token is consumed, and *ret is the caller's. -EACCES: x->refusal says why not. */
int enroll_admit(struct session *x, struct enroll_grant *ret);

#endif
