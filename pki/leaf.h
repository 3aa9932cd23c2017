/* A read-only inventory of this machine's certificates, with the name, signer and expiration time of each.
 * The contents of the certificates are not validated. */
#ifndef PKI_LEAF_H
#define PKI_LEAF_H

#include "pki/pki.h"

#define PKI_LEAF_KUBELET "kubelet.conf"   /* the kubelet's client certificate */
#define PKI_LEAF_SERVING "kubelet-server" /* the kubelet's serving certificate */

struct pki_leaf {
        char name[32];          /* as in `kubeadm certs renew NAME`: "apiserver", "admin.conf" */
        const char *signer;     /* the CA's name: "ca", "etcd-ca", "front-proxy-ca"; NULL for a CA */
        char path[PATH_MAX];    /* the certificate's file, without the root */
        bool missing;           /* the certificate does not exist */
        bool optional;          /* it is missing, and a healthy master may lack it */
        bool outdated_ca;       /* its kubeconfig has only an earlier certificate of the CA */
        bool unfit;             /* its key is missing or does not match */
        bool rotated;           /* the kubelet requests this certificate itself; it is also external */
        bool external;          /* not signed locally: the CA is external, or another CA signed it */
        time_t begins, ends;    /* 0 when missing. During a rotation, the CA that expires next counts */
        unsigned char hash[32]; /* SHA-256 fingerprint, to compare with what a server presents */
};

/* Overwrites *ret with the i-th certificate in table order. Returns 1, or 0 past the end. If the
 * certificate exists but cannot be read, returns -EINVAL or another negative errno and fills *e; *ret then
 * has its names. */
int pki_leaf_at(const struct pki_params *p, size_t i, struct pki_leaf *ret, struct pki_error *e);
/* Looks up a certificate by name, like pki_leaf_at(). Returns 0 for an unknown name. */
int pki_leaf_named(const struct pki_params *p, const char *name, struct pki_leaf *ret);

#endif
