/* Inside pki/renew*.c: one leaf on its way. */
#ifndef PKI_RENEW_PRIV_H
#define PKI_RENEW_PRIV_H

#include "pki/credential.h"
#include "pki/item.h"
#include "pki/renew.h"
#include <sys/stat.h>

struct renewal {
        struct pki_run x;
        const struct pki_row *row;
        const struct pki_renew_watch *watch; /* may be NULL */
        char title[PKI_TITLE_SIZE];
        struct pki_item want; /* what today's parameters ask for */
        struct pki_item ca;
        char path[PATH_MAX]; /* the file that is replaced; not a link to it */
        struct stat st;      /* what it was when it was read */
        char *text;          /* and what was in it: a secret */
        size_t size;
        struct pki_pair pair;       /* what is there; empty if the kubelet's rotated pair was deleted */
        struct pki_credential conf; /* of a kubeconfig; its pair was moved to the above */
        const char *const *dropped; /* of pki_rename(); NULL: a renewal */
        bool unfit;                 /* the key is not that of the certificate */
        bool holds_crt;             /* the file to replace is a PEM file, not a kubeconfig */
        bool backed_up;             /* PKI_BEFORE_DIR already has the file as it was before this renewal */
};

/* By kubeadm's name; NULL: there is none that is signed. */
const struct pki_row *renewal_row(const char *name);

/* What the new one says: what the old one did, and today's SANs. Borrows from r. */
int renewal_specify(struct renewal *r, struct pki_spec *ret, struct pki_error *e);

/* Issues the new certificate for `key`: PKI_RENEW_DONE, or PKI_RENEW_KEPT if the old one is as good. */
int renewal_sign(struct renewal *r, EVP_PKEY *key, X509 **ret, struct pki_error *e);
int renewal_make_key(const struct renewal *r, EVP_PKEY **ret, struct pki_error *e);

/* renew_files.c. Reads r->path as the file to replace. -ENOENT has a remedy in *e. */
int renewal_read(struct renewal *r, struct pki_error *e);
/* A link to another disk stays, and what it leads to is replaced. Under a root it would lead out of that. */
void renewal_follow(const struct pki_params *p, char path[PATH_MAX]);
/* Mode, owner and group are those of *st: people let others read admin.conf. PKI_RENEW_DONE. */
int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e);
/* The text in place of the file, which is kept. PKI_RENEW_DONE; -EAGAIN: somebody else has written it
 * meanwhile. */
int renewal_replace(const struct renewal *r, const char *text, struct pki_error *e);
/* Replaces the first certificate of a PEM file. A chain or a key in the same file stays. */
int renewal_replace_crt(const struct renewal *r, X509 *crt, struct pki_error *e);

/* renew_conf.c */
int renewal_load_conf(struct renewal *r, struct pki_error *e);
/* Updates the CA certificate and renews the client certificate. enum pki_renewed. */
int renewal_renew_conf(struct renewal *r, struct pki_error *e);
/* Stores the pair where the kubeconfig expects it, and may take over *key and *crt. *key NULL: the key stays.
 */
int renewal_put_conf(struct renewal *r, EVP_PKEY **key, X509 **crt, struct pki_error *e);

/* The CA's key is elsewhere: what it has signed is taken, or a request is written. enum pki_renewed. */
int renewal_request(struct renewal *r, struct pki_error *e);

#endif
