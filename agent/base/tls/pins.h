/* The verification of a master's enrollment certificate against the pin of the cluster's CA.
 *
 * The client trusts only the pin. The server sends its chain including the CA, and the CA whose public key
 * has the pinned hash becomes the only trust anchor. Validity periods are ignored, because the client's
 * clock may be wrong; enrollment compares the clocks afterwards. The leaf must be a serving certificate and
 * not a CA. It must contain the URI triarch://CLUSTER-ID/enroll; otherwise any kubelet's serving
 * certificate could be used to collect tokens. */
#ifndef AGENT_TLS_PINS_H
#define AGENT_TLS_PINS_H

#include "agent/base/common/error.h"
#include "pki/pki.h"
#include <openssl/x509.h>

enum { TLS_MAX_PINS = 4 };
struct tls_pins {
        char v[TLS_MAX_PINS][PKI_PIN_SIZE]; /* lower case */
        size_t n;
};
/* Parses "sha256:HEX[,sha256:HEX...]" from the command line. Returns -EINVAL with *e (EXIT_INPUT). */
[[nodiscard]] int tls_pins_parse(const char *text, struct tls_pins *ret, struct error *e);

/* Verifies the server's certificate against the pins. Returns 0 and the cluster ID, or -EIO with the
 * reason in *e. */
[[nodiscard]] int tls_pins_verify(X509 *leaf, STACK_OF(X509) * chain, const struct tls_pins *pins,
                                  char ret_cluster_id[PKI_CLUSTER_ID_SIZE], struct error *e);

#endif
