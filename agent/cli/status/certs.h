/* Expiration of this machine's certificates, for `triarch status`. */
#ifndef AGENT_CLI_STATUS_CERTS_H
#define AGENT_CLI_STATUS_CERTS_H

#include "pki/pki.h"
#include <jansson.h>
#include <stdio.h>

/* Returns [{"name", "file", "authority", "notAfter", "daysLeft"}], sorted by expiration with the earliest
 * first. It lists the certificates of the cluster, the kubelet and triarch that exist here and are
 * readable. The names are kubeadm's, and "authority" is true for a CA. Uses only the directories,
 * external_etcd and now from *p. */
json_t *status_certs_json(const struct pki_params *p);
/* Returns whether a certificate in that list expires within 30 days. */
bool status_certs_expire_soon(const json_t *certs);
/* Prints the certificate that expires first, and all others that expire within 30 days. Certificates that
 * expire on the same day share a line. Tolerates missing fields. */
void status_certs_text(FILE *f, const json_t *certs);
/* Returns true if a CA expires within a year. */
bool status_certs_ca_expires(const json_t *certs);

#endif
