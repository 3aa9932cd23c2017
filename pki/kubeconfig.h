/* A kubeconfig as a value: rendered with, and read through, libyaml. */
#ifndef PKI_KUBECONFIG_H
#define PKI_KUBECONFIG_H

#include "agent/util/macros.h"
#include <stdint.h>

/* What current-context leads to. All strings are owned; key and token are secrets. */
struct pki_kubeconfig {
        char *cluster, *user; /* names */
        char *server;
        char *ca_pem;              /* certificate-authority-data, decoded */
        char *ca_file;             /* certificate-authority; NULL where absent */
        char *crt_pem, *key_pem;   /* client-*-data, decoded; NULL where absent */
        char *crt_file, *key_file; /* client-certificate, client-key; NULL where absent */
        char *token;               /* of the user, a bearer token; NULL where absent */
};

/* Context and current-context are USER@CLUSTER. *ret is malloc'ed and a secret. crt_file and
 * key_file go before the data, and those before the token. key_pem may be alone, while its certificate is
 * still to come. 0, -ENOMEM; -EINVAL when there is no way to be known by. */
int pki_kubeconfig_render(const struct pki_kubeconfig *k, char **ret);

/* -EINVAL with the reason in `why` when it is no YAML or lacks what is listed above:
 * names, server and CA data must be there. *ret is overwritten; done() also after an error. -ENOMEM. */
int pki_kubeconfig_parse(const char *text, size_t size, struct pki_kubeconfig *ret, char why[200]);

/* Parses the context with that index in the list of contexts, or the current one. Unlike
 * pki_kubeconfig_parse(), it does not require CA data. -ENOENT: the index is past the end. */
enum { PKI_CURRENT_CONTEXT = -1 };
int pki_kubeconfig_parse_context(const char *text, size_t size, int context, struct pki_kubeconfig *ret,
                                 char why[200]);

/* New contents for the embedded data of one context. NULL keeps a field. */
struct pki_kubeconfig_edit {
        int context;
        const char *ca_pem, *crt_pem, *key_pem;
};
/* Replaces those fields and keeps every other byte, because operators add contexts and comments. -EINVAL with
 * the reason in `why`; *ret is malloc'ed and a secret. */
int pki_kubeconfig_replace(const char *text, size_t size, const struct pki_kubeconfig_edit *edit, char **ret,
                           char why[200]);

void pki_kubeconfig_done(struct pki_kubeconfig *k);

#endif
