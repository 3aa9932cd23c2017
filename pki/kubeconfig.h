/* A kubeconfig as a struct, rendered and parsed with libyaml. */
#ifndef PKI_KUBECONFIG_H
#define PKI_KUBECONFIG_H

#include "agent/base/util/macros.h"
#include <stdint.h>

/* The cluster and user of one context. All strings are owned; the key and the token are secrets. */
struct pki_kubeconfig {
        char *cluster, *user; /* names */
        char *server;
        char *ca_pem;              /* certificate-authority-data, decoded */
        char *ca_file;             /* certificate-authority; NULL if absent */
        char *crt_pem, *key_pem;   /* client-*-data, decoded; NULL if absent */
        char *crt_file, *key_file; /* client-certificate, client-key; NULL if absent */
        char *token;               /* the user's bearer token; NULL if absent */
};

/* Renders a kubeconfig whose context and current-context are USER@CLUSTER. crt_file and key_file take
 * precedence over embedded data, which takes precedence over the token. key_pem may be set alone while its
 * certificate is pending. *ret is malloc'ed and secret. Returns 0, -ENOMEM, or -EINVAL if there are no
 * credentials. */
int pki_kubeconfig_render(const struct pki_kubeconfig *k, char **ret);

/* Parses the current context. Returns -ENOMEM, or -EINVAL with the reason in `why` if the text is not
 * valid YAML or lacks the names, the server or the CA data. *ret is overwritten; call
 * pki_kubeconfig_done() after an error too. */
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
/* Replaces those fields and keeps every other byte, because operators add contexts and comments. *ret is
 * malloc'ed and secret. Returns -EINVAL with the reason in `why`. */
int pki_kubeconfig_replace(const char *text, size_t size, const struct pki_kubeconfig_edit *edit, char **ret,
                           char why[200]);

void pki_kubeconfig_done(struct pki_kubeconfig *k);

#endif
