/* The rows of the certificate table that are kubeconfigs. */
#ifndef PKI_CONF_H
#define PKI_CONF_H

#include "pki/item.h"

/* Sets item->server to the URL that a new kubeconfig points to. pki_conf_load() calls this itself. */
int pki_conf_server(const struct pki_run *run, struct pki_item *item, struct pki_error *e);

/* Loads an existing kubeconfig, and validates everything except the contents of its client certificate.
 * item->ca must be set. */
int pki_conf_load(const struct pki_run *run, struct pki_item *item, struct pki_error *e);

/* Writes the kubeconfig if it is new, and reports it. Does the same for the kubelet's rotated pair if the
 * kubeconfig refers to it. */
int pki_conf_write(const struct pki_run *run, const struct pki_item *item, struct pki_error *e);

/* Renders the kubeconfig. With by_file, it refers to the file that the kubelet rotates. Otherwise it
 * embeds the pair, whose certificate may still be missing. *ret is malloc'ed and secret. */
int pki_conf_render(const struct pki_run *run, const struct pki_item *item, char **ret, struct pki_error *e);

#endif
