/* Expiration of this machine's certificates, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_CERTS_H
#define AGENT_CLI_STATUS_CERTS_H

#include "pki/leaf.h"
#include <stdio.h>

struct status_cert {
        struct pki_leaf leaf;
        bool authority;
        long long days_left; /* rounded down */
};
struct status_certs {
        bool known;
        struct status_cert *v; /* the caller frees it; the earliest expiration comes first */
        size_t n;
        char unreadable[PATH_MAX]; /* one that exists, but could not be read; or "" */
};

/* Lists the certificates of the cluster, the kubelet and triarch that exist here and are readable. Uses only
 * the directories, external_etcd and now from *p. */
struct status_certs status_certs_read(const struct pki_params *p);
/* Returns whether a certificate expires within 30 days. */
bool status_certs_expire_soon(const struct status_certs *certs);
/* Returns whether a CA expires within a year. */
bool status_certs_ca_expires(const struct status_certs *certs);
/* Prints the certificate that expires first, and all others that expire within 30 days. Certificates that
 * expire on the same day share a line. */
void status_certs_text(FILE *f, const struct status_certs *certs);

#endif
