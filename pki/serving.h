/* The parser for a kubelet's request for a serving certificate (PKCS#10). The request comes from a node,
 * which is not trusted, and kube-controller-manager signs it as it is. So only the exact form that kubelets
 * write is accepted, which leaves nothing that another parser could read differently. Pure. */
#ifndef PKI_SERVING_H
#define PKI_SERVING_H

#include "pki/pki.h"

enum { PKI_SERVING_NAMES = 32, PKI_SERVING_NAME_SIZE = 254, PKI_SERVING_MAX = 32768 };

struct pki_serving_request {
        char node[PKI_SERVING_NAME_SIZE];                     /* from the subject system:node:NAME */
        char names[PKI_SERVING_NAMES][PKI_SERVING_NAME_SIZE]; /* as pki_serving_name() writes them */
        size_t n;                                             /* at least 1 */
};

/* Parses a request in PEM format, and verifies its signature. Returns 0, or -EINVAL with the reason in *e. */
int pki_serving_parse(const char *pem, struct pki_serving_request *ret, struct pki_error *e);

/* Writes the canonical form of an IP address or DNS name. Returns false for any other text, including
 * wildcards and IPv4-mapped IPv6 addresses. */
bool pki_serving_name(const char *text, char out[PKI_SERVING_NAME_SIZE]);

#endif
