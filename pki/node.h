/* The client certificate of a worker's kubelet. The node requests it with a CSR (PKCS#10), and a master
 * issues it. The node installs it in the kubelet's own format, and the kubelet renews it from then on.
 *
 * Only the public key is taken from the CSR. The issuer decides the identity in the certificate. */
#ifndef PKI_NODE_H
#define PKI_NODE_H

#include "pki/pki.h"

/* Generates a P-256 key, as the kubelet does. *ret_key_pem is malloc'ed and secret. Returns 0 or -ENOMEM. */
int pki_node_key(char **ret_key_pem);
/* Creates a CSR for the key, signed by that key. Returns -EINVAL if the key cannot be parsed. */
int pki_node_request(const char *key_pem, char **ret_csr_pem);

/* Issues a clientAuth certificate for system:node:NODE_NAME in the group system:nodes, signed by the
 * cluster CA in p->cert_dir and valid for one year from p->now. Returns -EINVAL if the CSR cannot be
 * parsed, is not signed by its own key, or has a key other than RSA with 2048 to 4096 bits, EC P-256 or EC
 * P-384. */
int pki_node_issue(const struct pki_params *p, const char *csr_pem, const char *node_name, char **ret_crt_pem,
                   struct pki_error *e);

/* Writes the key and certificate to kubelet-client-TIME.pem, creates the symlink, and writes a
 * kubelet.conf that refers to the symlink and points to the endpoint in p. ca.crt must exist in
 * p->cert_dir. Valid existing files are kept, because the kubelet may have renewed the certificate.
 * Returns -EINVAL unless that CA issued the certificate for p->node_name and this key. */
int pki_node_install(const struct pki_params *p, const char *key_pem, const char *crt_pem,
                     pki_report_fn report, void *userdata, struct pki_error *e);

#endif
