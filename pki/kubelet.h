/* The kubelet's client certificate in the form that the kubelet rotates: one kubelet-client-TIME.pem with
 * the certificate and the key, and the symlink kubelet-client-current.pem that points to it. */
#ifndef PKI_KUBELET_H
#define PKI_KUBELET_H

#include "pki/pair.h"

#define PKI_KUBELET_HOME    "/var/lib/kubelet" /* created with mode 0700, as by kubeadm */
#define PKI_KUBELET_DIR     PKI_KUBELET_HOME "/pki"
#define PKI_KUBELET_CURRENT PKI_KUBELET_DIR "/kubelet-client-current.pem"
#define PKI_KUBELET_SERVER  PKI_KUBELET_DIR "/kubelet-server-current.pem" /* with serverTLSBootstrap */

/* Loads the pair through the symlink, or from the newest dated file if there is no symlink. Both paths of
 * the pair are set to that file, whether it exists or not. The directory of the symlink's target is
 * ignored, because it would lead outside of --root. Returns -EINVAL if the file exists but is not a valid
 * pair. */
int pki_kubelet_load(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e);
/* Loads like pki_kubelet_load(), but treats an expired pair as missing and sets the paths to a new file. */
int pki_kubelet_load_valid(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e);

/* Prepares a replacement: empties the pair and sets its paths to a new file. */
int pki_kubelet_next(const struct pki_params *p, struct pki_pair *pair, struct pki_error *e);

/* Moves the key and certificate of `from` into the empty `pair`, and marks them to be written. */
void pki_kubelet_take(struct pki_pair *pair, struct pki_pair *from);

/* Writes the pair if it is new and the symlink if it is missing, and reports both. */
int pki_kubelet_write(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e);

#endif
