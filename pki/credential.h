/* Read-only access to the client certificate in one of a master's kubeconfigs. The certificate may be
 * embedded, in a separate file, rotated by the kubelet, or in a context other than the current one. */
#ifndef PKI_CREDENTIAL_H
#define PKI_CREDENTIAL_H

#include "pki/kubeconfig.h"
#include "pki/pair.h"
#include "pki/table.h"

enum pki_credential_form {
        PKI_CREDENTIAL_EMBEDDED, /* client-certificate-data; the key may be in a file */
        PKI_CREDENTIAL_FILE,     /* client-certificate; the key may be embedded */
        PKI_CREDENTIAL_ROTATED,  /* through the kubelet's symlink (pki/kubelet.h) */
};

struct pki_credential {
        int context; /* for pki_kubeconfig_replace() */
        struct pki_kubeconfig entry;
        enum pki_credential_form form;
        /* The paths include the root; an embedded part has the path of the kubeconfig. Only a rotated pair
         * can be missing, and then the key and certificate are NULL. The key may not match the
         * certificate. */
        struct pki_pair pair;
        char *ca_pem;           /* the CAs that the context trusts; NULL if absent or unreadable */
        char ca_path[PATH_MAX]; /* the file that holds ca_pem; "" if it is embedded */
};

/* Finds the context that holds the row's certificate in the text of its kubeconfig, and loads the pair.
 * Prefers a certificate from the cluster's CA, then the row's user, then the current context. On failure,
 * returns a negative errno and fills *e. Call pki_credential_done() after an error too. */
int pki_credential_load(const struct pki_params *p, const struct pki_row *row, const char *text, size_t size,
                        struct pki_credential *ret, struct pki_error *e);
void pki_credential_done(struct pki_credential *c);

/* Returns true if a client can authenticate with it: the pair exists where the kubeconfig expects it, and
 * the key matches the certificate. */
bool pki_credential_is_usable(const struct pki_credential *c);

#endif
