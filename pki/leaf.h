/* The certificates of this machine as they are, one after the other: what each is called, who signs it, when
 * it ends. For whom only looks: what a certificate says is not checked, and nothing is written. */
#ifndef PKI_LEAF_H
#define PKI_LEAF_H

#include "pki/pki.h"

#define PKI_LEAF_KUBELET "kubelet.conf"   /* the kubelet's client certificate */
#define PKI_LEAF_SERVING "kubelet-server" /* and that of its port */

struct pki_leaf {
        char name[32];       /* as of `kubeadm certs renew NAME`: "apiserver", "admin.conf" */
        const char *signer;  /* the CA's name: "ca", "etcd-ca", "front-proxy-ca"; NULL: it is one itself */
        char path[PATH_MAX]; /* where the certificate is, without the root */
        bool missing;        /* there is none */
        bool optional;       /* it is missing, and a working master may lack it */
        bool outdated_ca;    /* its kubeconfig has only an earlier certificate of the CA */
        bool unfit;          /* the key beside it is another one's, or none */
        bool external; /* it is not signed here: the CA's key is elsewhere, or another CA has signed it */
        time_t begins, ends;    /* 0 when missing */
        unsigned char hash[32]; /* SHA-256 of the whole certificate, by which a port's is told from it */
};

/* The i-th, in the order of the table. Overwrites *ret. 1; 0 past the end; -EINVAL and others with *e, when
 * one is there and cannot be read (*ret then has its names). */
int pki_leaf_at(const struct pki_params *p, size_t i, struct pki_leaf *ret, struct pki_error *e);
/* The same by its name; 0: there is no such name. */
int pki_leaf_named(const struct pki_params *p, const char *name, struct pki_leaf *ret);

#endif
