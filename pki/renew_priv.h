/* The state of one leaf's renewal, internal to pki/renew*.c and pki/install*.c. */
#ifndef PKI_RENEW_PRIV_H
#define PKI_RENEW_PRIV_H

#include "pki/credential.h"
#include "pki/item.h"
#include "pki/renew.h"
#include <sys/stat.h>

struct renewal {
        struct pki_run run;
        const struct pki_row *row;
        const struct pki_renew_watch *watch; /* may be NULL */
        char title[PKI_TITLE_SIZE];
        struct pki_item want; /* what the current parameters require */
        struct pki_item ca;
        char path[PATH_MAX]; /* the file to replace, with symlinks resolved */
        struct stat st;      /* its metadata when it was read */
        char *text;          /* its contents, which are secret */
        size_t size;
        struct pki_pair pair;       /* the existing pair; empty if the kubelet's rotated pair was deleted */
        struct pki_credential conf; /* kubeconfigs only; its pair is moved to `pair` */
        const char *const *dropped; /* from pki_update_sans(); NULL for a renewal */
        bool unfit;                 /* the key does not match the certificate */
        bool holds_crt;             /* the file to replace is a PEM file, not a kubeconfig */
        bool backed_up;             /* PKI_BEFORE_DIR already has the file as it was before this renewal */
};

void renewal_done(struct renewal *renewal);
/* Loads the leaf with this name, and its CA. renewal->x must be set. Errors are as for pki_renew(). */
int renewal_load(struct renewal *renewal, const char *name, struct pki_error *e);

/* Finds a row by kubeadm's name for it. Returns NULL if no leaf certificate has that name. */
const struct pki_row *renewal_row(const char *name);

/* Builds the new certificate's specification from the old certificate and the currently required SANs.
 * *ret borrows from r. */
int renewal_specify(struct renewal *renewal, struct pki_spec *ret, struct pki_error *e);

/* Issues the new certificate for `key`. Returns PKI_RENEW_DONE, or PKI_RENEW_KEPT if the old one is as
 * good. */
int renewal_sign(struct renewal *renewal, EVP_PKEY *key, X509 **ret, struct pki_error *e);
int renewal_make_key(const struct renewal *renewal, EVP_PKEY **ret, struct pki_error *e);

/* Reads renewal->path as the file to replace (renew_files.c). For -ENOENT, *e includes a remedy. */
int renewal_read(struct renewal *renewal, struct pki_error *e);
/* Resolves symlinks in `path`, so that a symlink to another disk stays and its target is replaced. Does
 * nothing under --root, because a symlink could lead outside of it. */
void renewal_follow(const struct pki_params *p, char path[PATH_MAX]);
/* Writes the file with the mode, owner and group in *st, because operators let other users read
 * admin.conf. Returns PKI_RENEW_DONE on success. */
int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e);
/* Does the same up to file_end(), and returns 0 or a negative errno. */
struct file_part;
int renewal_fill(struct file_part *part, const char *path, const struct stat *st, const char *text);
/* Backs up the file and replaces it with the text. Returns PKI_RENEW_DONE, or -EAGAIN if another process
 * has written the file since it was read. */
int renewal_replace(const struct renewal *renewal, const char *text, struct pki_error *e);
/* Replaces the first certificate of a PEM file. A chain or a key in the same file stays. */
int renewal_replace_crt(const struct renewal *renewal, X509 *crt, struct pki_error *e);

/* Loads a kubeconfig and its client certificate (renew_conf.c). */
int renewal_load_conf(struct renewal *renewal, struct pki_error *e);
/* Replaces the kubeconfig's copy of the CA certificates. Returns PKI_RENEW_DONE on success. */
int renewal_put_ca(struct renewal *renewal, const char *pem, struct pki_error *e);
/* Updates the CA certificate and renews the client certificate. Returns an enum pki_renewed. */
int renewal_renew_conf(struct renewal *renewal, struct pki_error *e);
/* Stores the pair where the kubeconfig expects it, and may take ownership of *key and *crt. If *key is
 * NULL, the existing key is kept. */
int renewal_put_conf(struct renewal *renewal, EVP_PKEY **key, X509 **crt, struct pki_error *e);

/* Renews with an external CA: installs the certificate that the CA has signed, or writes a CSR. Returns an
 * enum pki_renewed. */
int renewal_request(struct renewal *renewal, struct pki_error *e);

#endif
