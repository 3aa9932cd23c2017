/* Leaves are signed again in their place, by the CA on this disk. Nobody is asked: no etcd, no API, no
 * network.
 *
 * - What a certificate says stays: its subject, for roles are bound to it and kubeadm changed some of them
 * over the years, and its SANs. SANs that p asks for come in addition.
 * - NotBefore is the CA's, so a machine whose clock is behind accepts it, too.
 * - The key of a pair of files stays. Two files cannot be replaced at once, and etcd reads both at each
 *   handshake. A kubeconfig and the kubelet's client certificate are one file with their key, which is new.
 * - A kubeconfig also gets the current CA certificate. The kubelet's rotated pair is issued again if it was
 *   deleted.
 * - A file is replaced as a whole or not at all. The one before it is kept in PKI_BEFORE_DIR. */
#ifndef PKI_RENEW_H
#define PKI_RENEW_H

#include "pki/leaf.h"

#define PKI_BEFORE_DIR "/var/lib/triarch/certs" /* of each leaf the file before the present one; 0700 */

enum pki_renewed {
        PKI_RENEW_KEPT,      /* it has all SANs, and a new one would not expire later */
        PKI_RENEW_DONE,      /* the file is new */
        PKI_RENEW_REQUESTED, /* the CA's key is elsewhere: the request FILE.csr waits for it */
};

/* name: of struct pki_leaf (pki/leaf.h). One of the above; -ENOENT: nothing is there to be renewed, or no
 * such name; -EREMOTE: another CA has signed it; other
 * negative errno. Each of them with *e. */
int pki_renew(const struct pki_params *p, const char *name, struct pki_error *e);

/* The same for who wants to know a pair's new certificate, by its hash, before any file changes. A negative
 * errno with *e from there ends the renewal. */
struct pki_renew_watch {
        int (*on_signed)(void *userdata, const unsigned char hash[32], struct pki_error *e);
        void *userdata;
};
int pki_renew_watched(const struct pki_params *p, const char *name, const struct pki_renew_watch *watch,
                      struct pki_error *e);

/* A pair's certificate with exactly the SANs that it should have: those that p asks for, and those that it
 * has but for `dropped` (NULL-ended). It is signed where that is something else, however long it lasts. dry:
 * nothing is written. PKI_RENEW_KEPT, PKI_RENEW_DONE; -EREMOTE also where the CA's key is elsewhere. */
int pki_rename(const struct pki_params *p, const char *name, const char *const *dropped, bool dry,
               struct pki_error *e);

/* Where the request for it lies, without the root. -ENOENT, -ENAMETOOLONG. */
int pki_renew_request(const struct pki_params *p, const char *name, char out[PATH_MAX]);

/* The certificate of a pair of files as it was before, because its server does not take the new one. *renewed
 * is that, as pki_leaf_at() had it. -ENOENT: none was kept, or it has ended; -EAGAIN: somebody else has
 * written the file since; other negative errno. Each of them with *e. */
int pki_renew_undo(const struct pki_params *p, const struct pki_leaf *renewed, struct pki_error *e);

#endif
