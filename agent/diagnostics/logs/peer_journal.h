/* The download of the other masters' journals of a move (READDRESS_JOURNAL). It uses their log servers, which
 * need neither etcd nor the old network. Both sides present a master's certificate from the cluster's CA.
 * Blocks. The caller must ignore SIGPIPE. */
#ifndef AGENT_LOGS_PEER_JOURNAL_H
#define AGENT_LOGS_PEER_JOURNAL_H

#include "vrrp/protocol/ip.h"
#include <openssl/x509.h>

struct peer_journal {
        struct vrrp_ip address; /* the caller sets this and `wanted`, and zeroes the rest */
        bool wanted;
        X509 *certificate; /* of the master that answered; NULL: see `failure` */
        char *text;        /* not NUL-terminated; NULL if that master has no journal */
        size_t size;
        char failure[1024];
};
void peer_journal_done(struct peer_journal *p);

/* Asks the wanted masters in parallel. n is at most 32. The caller checks which master has answered. */
void peer_journals_fetch(const char *cert_dir, struct peer_journal *v, size_t n);

#endif
