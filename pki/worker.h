/* A worker's files during a rotation of the cluster CA. A worker has no key ring: it gets the accepted CAs as
 * a text, with the issuer first, and requests its certificates with CSRs. Of `p`, only the root, the two
 * directories and the time are used. */
#ifndef PKI_WORKER_H
#define PKI_WORKER_H

#include "pki/kind.h"
#include "pki/pki.h"

/* Returns true if ca.crt and kubelet.conf have exactly these versions of the CA. */
bool pki_worker_trusts(const struct pki_params *p, const char *accepted);
/* Makes that true. kubelet.conf keeps unrelated CAs. */
int pki_worker_put_trust(const struct pki_params *p, const char *accepted, struct pki_error *e);

/* The pairs that the kubelet rotates. It has the second only with serverTLSBootstrap. */
enum pki_worker_leaf { PKI_WORKER_CLIENT, PKI_WORKER_SERVING, PKI_WORKER_LEAVES };

/* Returns true if another version of the CA than the issuer has signed the pair. */
bool pki_worker_is_stale(const struct pki_params *p, enum pki_worker_leaf leaf, const char *accepted);
/* Does the same for the certificate in any file. */
bool pki_worker_file_is_stale(const struct pki_params *p, const char *file, const char *accepted);

struct pki_worker_request { /* PEM; all fields are owned */
        struct pki_id id;   /* of the key */
        char *key, *csr;
        char *crt; /* set by the caller when the CSR is signed */
};
void pki_worker_request_done(struct pki_worker_request *q);
/* Generates a key, and a CSR with the subject and SANs of the pair, in the form that a kubelet writes. Each
 * call uses the same key, until pki_worker_put() or pki_worker_forget(). */
int pki_worker_request(const struct pki_params *p, enum pki_worker_leaf leaf, struct pki_worker_request *ret,
                       struct pki_error *e);
void pki_worker_forget(const struct pki_params *p, enum pki_worker_leaf leaf);
/* Returns -EINVAL unless the issuer has signed q->crt for q->key. */
int pki_worker_check(const struct pki_worker_request *q, const char *accepted, struct pki_error *e);
/* Writes the new pair and points the kubelet's symlink at it. `cross` may be NULL. */
int pki_worker_put(const struct pki_params *p, enum pki_worker_leaf leaf, const struct pki_worker_request *q,
                   const char *cross, struct pki_error *e);

#endif
