/* kubeadm's discovery hash of a certificate in memory. For a file, use pki_ca_pin() in pki.h. */
#ifndef PKI_PIN_H
#define PKI_PIN_H

#include "pki/pki.h"
#include <openssl/x509.h>

/* Computes "sha256:" and 64 hex digits over the SubjectPublicKeyInfo. Returns 0 or -ENOMEM. */
int pki_cert_pin(const X509 *crt, char out[PKI_PIN_SIZE]);

#endif
