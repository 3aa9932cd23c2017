/* The client certificate of one of a master's kubeconfigs, in the forms that operators leave behind:
 * embedded, in files of its own, rotated by the kubelet, or in a context that is not the current one. Reads
 * only. */
#ifndef PKI_CREDENTIAL_H
#define PKI_CREDENTIAL_H

#include "pki/kubeconfig.h"
#include "pki/pair.h"
#include "pki/table.h"

enum pki_credential_form {
        PKI_CREDENTIAL_EMBEDDED, /* client-certificate-data; the key may be in a file */
        PKI_CREDENTIAL_FILE,     /* client-certificate; the key may be embedded */
        PKI_CREDENTIAL_ROTATED,  /* behind the kubelet's link (pki/kubelet.h) */
};

struct pki_credential {
        int context; /* for pki_kubeconfig_replace() */
        struct pki_kubeconfig entry;
        enum pki_credential_form form;
        /* The paths include the root. An embedded part has the kubeconfig's. Only a rotated pair can be
         * missing: then key and certificate are NULL. The key may belong to another certificate. */
        struct pki_pair pair;
        char *ca_pem;           /* what the context trusts; NULL: nothing that can be read */
        char ca_path[PATH_MAX]; /* the file that holds ca_pem; "" if it is embedded */
};

/* Finds the context that holds the row's certificate in the text of its kubeconfig, and loads the pair.
 * Prefers a certificate from the cluster's CA, then the row's user, then the current context. A negative
 * errno comes with *e. Call done() after an error too. */
int pki_credential_load(const struct pki_params *p, const struct pki_row *row, const char *text, size_t size,
                        struct pki_credential *ret, struct pki_error *e);
void pki_credential_done(struct pki_credential *c);

/* Tells whether a client can authenticate with it: the pair exists where the kubeconfig says, and matches. */
bool pki_credential_is_usable(const struct pki_credential *c);

#endif
