/* A new administrator's kubeconfig, for use outside the cluster. It is not stored on this machine. */
#ifndef PKI_ADMIN_H
#define PKI_ADMIN_H

#include "pki/kubeconfig.h"
#include "pki/pki.h"

/* Issues a certificate with a new key and the identity of admin.conf, valid for p->leaf_s. The kubeconfig
 * points to the endpoint, and trusts every CA in ca.crt. *ret is malloc'ed and secret. *ret_ends is when it
 * stops working, which is earlier than requested if the CA expires first. Returns -EINVAL if the CA is
 * missing, external or expired. */
int pki_admin_kubeconfig(const struct pki_params *p, char **ret, time_t *ret_ends, struct pki_error *e);
/* Does the same with the identity of super-admin.conf, which needs no binding and cannot be revoked. So it is
 * valid for only an hour. Call pki_kubeconfig_done() after an error too. */
int pki_super_admin_issue(const struct pki_params *p, struct pki_kubeconfig *ret, struct pki_error *e);

#endif
