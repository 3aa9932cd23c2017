/* Inside pki/renew*.c: one leaf on its way. */
#ifndef PKI_RENEW_PRIV_H
#define PKI_RENEW_PRIV_H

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
        struct pki_pair pair;       /* what is there */
        const char *const *dropped; /* of pki_rename(); NULL: a renewal */
        bool unfit;                 /* the key is not that of the certificate */
};

/* By kubeadm's name; NULL: there is none that is signed. */
const struct pki_row *renewal_row(const char *name);

/* What the new one says: what the old one did, and today's SANs. Borrows from r. */
int renewal_specify(struct renewal *r, struct pki_spec *ret, struct pki_error *e);

/* A link to another disk stays, and what it leads to is replaced. Under a root it would lead out of that. */
void renewal_follow(const struct pki_params *p, char path[PATH_MAX]);
/* Mode, owner and group are those of *st: people let others read admin.conf. PKI_RENEW_DONE. */
int renewal_put(const char *path, const struct stat *st, const char *text, struct pki_error *e);
/* The text in place of the file, which is kept. PKI_RENEW_DONE; -EAGAIN: somebody else has written it
 * meanwhile. */
int renewal_replace(const struct renewal *r, const char *text, struct pki_error *e);
/* The pair into the kubeconfig, or into the next file of the kubelet's where it leads to those (*key and *crt
 * are then taken over). *key NULL: the one that is there stays. */
int renewal_put_conf(struct renewal *r, EVP_PKEY **key, X509 **crt, struct pki_error *e);

/* The CA's key is elsewhere: what it has signed is taken, or a request is written. enum pki_renewed. */
int renewal_request(struct renewal *r, struct pki_error *e);

#endif
