/* Which certificate a port of this machine serves. A handshake is the proof that a server has taken up a new
 * file: what the certificate says is not checked, so one that has ended is told like any other. Ports of
 * other machines are not asked, nor is anything under --root. */
#ifndef AGENT_CLIENTS_SERVED_H
#define AGENT_CLIENTS_SERVED_H

#include "agent/config/settings.h"
#include <stdbool.h>
#include <time.h>

enum { SERVED_TIMEOUT_MS = 1000 };

struct served_port {
        char address[INET6_ADDRSTRLEN];
        uint16_t port;
        /* Real paths of the client certificate to show, "": none. One that cannot be read is not shown: the
         * answer is the same, but the server's log has a line about it. */
        char crt[PATH_MAX], key[PATH_MAX];
};

/* Where the certificate `name` (of struct pki_leaf) is served: "apiserver", "etcd-server", "etcd-peer",
 * "kubelet-server". False for all others. "enroll" is one of them: its service runs only while somebody joins
 * and reads the file when it starts, so a question would start it, and would find what the file has. */
bool served_port_of(const struct config *c, const char *name, struct served_port *ret);

enum served_state {
        SERVED_CLOSED, /* nothing listens there */
        SERVED_SILENT, /* something does, but no certificate came within the time */
        SERVED_CERT,   /* the rest is filled */
};
struct served {
        enum served_state state;
        time_t ends;
        unsigned char hash[32]; /* as that of struct pki_leaf: equal is the same certificate */
};

static inline bool served_is(const struct served *s, const unsigned char hash[32]) {
        return s->state == SERVED_CERT && memcmp(s->hash, hash, sizeof s->hash) == 0;
}

/* All n side by side, so the whole takes timeout_ms at most. Overwrites ret[0] to ret[n - 1]. Cannot fail:
 * what keeps this machine from asking is SERVED_SILENT. */
void served_ask(const struct served_port *ports, size_t n, unsigned timeout_ms, struct served *ret);

#endif
