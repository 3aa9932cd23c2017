/* The certificate expiration report, in the table and document formats of `kubeadm certs
 * check-expiration`. It has the same columns and fields, followed by triarch's own. Pure: it reads no
 * clock and no file. */
#ifndef AGENT_CLI_CERTS_EXPIRATION_H
#define AGENT_CLI_CERTS_EXPIRATION_H

#include "agent/base/clients/served.h"
#include "pki/leaf.h"
#include <jansson.h>
#include <stdio.h>

struct expiration {
        struct pki_leaf leaf;
        const char *problem; /* the read error, borrowed; NULL if readable or missing */
        uint16_t port;       /* the port that was probed for it; 0: none */
        struct served served;
};

/* Sorts by name, as kubeadm does. */
void expiration_sort(struct expiration *v, size_t n);

/* Prints the tables. with_ports adds a column that shows whether each certificate is being served. */
void expiration_text(FILE *f, const struct expiration *v, size_t n, bool with_ports, time_t now);

/* Returns a CertificateExpirationInfo of output.kubeadm.k8s.io/v1alpha3 as a new reference, or NULL if out
 * of memory. triarch adds the fields `file`, `error` and `served`. */
json_t *expiration_json(const struct expiration *v, size_t n, time_t now);

#endif
