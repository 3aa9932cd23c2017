/* A probe for the certificate that a port serves. A TLS handshake proves that a server has reloaded
 * its certificate file. The certificate is not validated, so an expired one is reported like any other.
 * Nothing is probed under --root. */
#ifndef AGENT_CLIENTS_SERVED_H
#define AGENT_CLIENTS_SERVED_H

#include "agent/base/config/settings.h"
#include <time.h>

enum { SERVED_TIMEOUT_MS = 1000 };

struct served_port {
        char address[INET6_ADDRSTRLEN];
        uint16_t port;
        /* Real paths of the client certificate to present, or "". An unreadable certificate is not
         * presented. The result is the same, but the server logs a line about it. */
        char crt[PATH_MAX], key[PATH_MAX];
};

/* Looks up the port that serves the certificate `name` (see struct pki_leaf): "apiserver", "etcd-server",
 * "etcd-peer" or "kubelet-server". Returns false for all others. That includes "enroll": its service runs
 * only during a join and reads the file at startup, so a probe would start the service and always find the
 * file's certificate. */
bool served_port_of(const struct config *c, const char *name, struct served_port *ret);

enum served_state {
        SERVED_CLOSED, /* nothing listens on the port */
        SERVED_SILENT, /* the port is open, but no certificate arrived in time */
        SERVED_CERT,   /* the other fields are valid */
};
struct served {
        enum served_state state;
        time_t ends;
        unsigned char hash[32]; /* as in struct pki_leaf; identifies the certificate */
        char common_name[280];  /* of the subject; not sanitized */
};

static inline bool served_is(const struct served *s, const unsigned char hash[32]) {
        return s->state == SERVED_CERT && memcmp(s->hash, hash, sizeof s->hash) == 0;
}

/* Probes all n ports concurrently, so the call takes at most timeout_ms. Overwrites ret[0] to ret[n - 1].
 * Cannot fail: a local error is reported as SERVED_SILENT. */
void served_fetch(const struct served_port *ports, size_t n, unsigned timeout_ms, struct served *ret);

#endif
