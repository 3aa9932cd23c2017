/* The self-signed serving certificate that the kubelet creates at its first start. The kubelet writes the
 * certificate and then the key, neither atomically. It creates a new pair only if both files are missing, so
 * a full disk or a power loss can leave a pair on which it exits at each start. */
#ifndef PKI_KUBELET_PAIR_H
#define PKI_KUBELET_PAIR_H

#include "pki/kubelet.h"

#define PKI_KUBELET_CRT PKI_KUBELET_DIR "/kubelet.crt"
#define PKI_KUBELET_KEY PKI_KUBELET_DIR "/kubelet.key"

/* Returns true if the kubelet has written only a part of its pair. A certificate of another issuer, a key
 * without a certificate file, a symlink and a file in another format belong to the operator, and never count.
 */
bool pki_kubelet_pair_is_partial(const char *root);
/* Removes both files, but keeps a complete key as kubelet.key.saved-N. An interrupted call leaves a pair that
 * is still partial. */
int pki_kubelet_pair_remove(const char *root, struct pki_error *e);

#endif
