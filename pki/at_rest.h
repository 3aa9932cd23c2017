/* A test of the keys with which an API server encrypts values in etcd: the providers aescbc, aesgcm and
 * secretbox of an EncryptionConfiguration. No plain text leaves this module. */
#ifndef PKI_AT_REST_H
#define PKI_AT_REST_H

#include "pki/crypt.h"

enum pki_at_rest_kind { PKI_AESCBC, PKI_AESGCM, PKI_SECRETBOX };

struct pki_at_rest;
/* Loads a key from its base64 text. Returns -EINVAL if an API server would reject it, -EOPNOTSUPP if OpenSSL
 * lacks the algorithm, as in FIPS mode, or -ENOMEM. */
int pki_at_rest_new(enum pki_at_rest_kind kind, const char *base64, struct pki_at_rest **ret);
void pki_at_rest_free(struct pki_at_rest *key);
/* Tells whether the key decrypts `sealed`, the value of the etcd key `name` after "k8s:enc:KIND:v1:KEY:".
 * aescbc is not authenticated, so its plain text must be padded and begin like a Kubernetes object. */
bool pki_at_rest_opens(struct pki_at_rest *key, struct pki_bytes name, struct pki_bytes sealed);

#endif
