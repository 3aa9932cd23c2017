/* In-place renewal of leaf certificates with the local CA key. It needs no etcd, API server or network.
 *
 * - A certificate keeps its SANs and its subject, because roles are bound to the subject and kubeadm has
 *   changed some subjects over the years. SANs that p requires are added.
 * - NotBefore is copied from the CA, so that a machine whose clock is behind also accepts the certificate.
 * - A certificate with a separate key file keeps its key, because two files cannot be replaced atomically
 *   and etcd reads both at each handshake. A kubeconfig and the kubelet's client certificate hold their
 *   key in the same file, so they get a new key.
 * - A kubeconfig also gets the current CA certificate. The kubelet's rotated pair is issued again if it
 *   was deleted.
 * - Each file is replaced atomically, and its previous version is kept in PKI_BEFORE_DIR. */
#ifndef PKI_RENEW_H
#define PKI_RENEW_H

#include "pki/leaf.h"

#define PKI_BEFORE_DIR "/var/lib/triarch/certs" /* the previous file of each leaf; mode 0700 */

enum pki_renewed {
        PKI_RENEW_KEPT,      /* it has all SANs, and a new one would not expire later */
        PKI_RENEW_DONE,      /* the file was replaced */
        PKI_RENEW_REQUESTED, /* the CA is external, and FILE.csr is ready to be signed */
};

/* Renews the certificate with this name (see struct pki_leaf in pki/leaf.h). Returns an enum pki_renewed,
 * or a negative errno with *e filled: -ENOENT if the name is unknown or the file is missing, -EREMOTE if
 * another CA signed the certificate, or another error. */
int pki_renew(const struct pki_params *p, const char *name, struct pki_error *e);

/* A callback for pki_renew_watched(), which receives the hash of a pair's new certificate before any file
 * changes. To abort the renewal, the callback fills *e and returns a negative errno. */
struct pki_renew_watch {
        int (*on_signed)(void *userdata, const unsigned char hash[32], struct pki_error *e);
        void *userdata;
};
int pki_renew_watched(const struct pki_params *p, const char *name, const struct pki_renew_watch *watch,
                      struct pki_error *e);

/* Updates the SANs of a pair's certificate to exactly those that p requires, plus its current ones except
 * `dropped` (NULL-terminated). If the SANs differ, the certificate is reissued regardless of its remaining
 * validity. With `dry`, nothing is written. Returns PKI_RENEW_KEPT, PKI_RENEW_DONE, or an error like
 * pki_renew(); -EREMOTE also means that the CA is external. */
int pki_update_sans(const struct pki_params *p, const char *name, const char *const *dropped, bool dry,
                    struct pki_error *e);

/* Looks for a SAN that p requires and that the certificate lacks. Returns true and writes the first one, as
 * in "DNS:host1". Returns false if there is none, or if the certificate cannot be read. */
bool pki_missing_san(const struct pki_params *p, const char *name, char *out, size_t size);

/* Writes the path of the certificate's CSR, without the root. Returns 0, -ENOENT or -ENAMETOOLONG. */
int pki_renew_request(const struct pki_params *p, const char *name, char out[PATH_MAX]);

/* Rolls back a pair's certificate to its previous version, for a server that does not accept the new one.
 * *renewed is the new certificate as pki_leaf_at() returned it. Errors fill *e: -ENOENT if there is no
 * usable previous version (missing, expired, or for another key), -EAGAIN if another process has written
 * the file since, or another negative errno. */
int pki_renew_undo(const struct pki_params *p, const struct pki_leaf *renewed, struct pki_error *e);

#endif
