/* Validation of an existing certificate against its specification, with one small function per rule. */
#ifndef PKI_CHECK_H
#define PKI_CHECK_H

#include "pki/cert.h"

struct pki_check {
        const char *path; /* the file to name in errors */
        X509 *crt;
        const struct pki_spec *spec;
        X509 *ca; /* NULL if crt is itself a CA */
        const char *ca_path;
        time_t now;
        /* A running cluster uses this certificate, so its subject only has to give the same user and
         * rights. A corporate CA adds attributes, and kubeadm's renewal keeps the groups of earlier
         * versions. */
        bool in_use;
};

/* Returns 0, or -EINVAL with the file, reason and remedy of the first rule that fails. As with kubeadm, a
 * CA may have any subject and SANs that the operator chose. */
int pki_cert_check(const struct pki_check *c, struct pki_error *e);

/* Returns -EINVAL unless the key matches the certificate. */
int pki_check_key_fits(X509 *crt, const EVP_PKEY *key, const char *crt_path, const char *key_path,
                       struct pki_error *e);
enum { PKI_ANY_MODE = 07777 };
/* Returns -EINVAL if the file has permissions beyond `mode`, or if its owner is neither root nor the
 * current user. PKI_ANY_MODE skips both checks. */
int pki_check_private(const char *path, mode_t mode, struct pki_error *e);

#endif
