/* The one table of all certificates: kubeadm 1.36's names, subjects and usages, and triarch's own. */
#ifndef PKI_TABLE_H
#define PKI_TABLE_H

#include "pki/cert.h"

/* Where the files are; pki.h has a call for each. */
enum pki_dir {
        PKI_CERT_DIR,
        PKI_KUBE_DIR,
        PKI_TRIARCH_DIR,
        PKI_KUBELETS_DIR, /* made by the kubelet itself at first, and renewed here (pki/renew.h) */
};

enum pki_form {
        PKI_PAIR,    /* FILE.key and FILE.crt */
        PKI_KEYS,    /* FILE.key and its public half, FILE.pub: no certificate */
        PKI_CONF,    /* FILE.conf, a kubeconfig with both in it */
        PKI_KUBELET, /* the same, until it names the file that the kubelet rotates (pki/kubelet.h) */
};

enum {
        PKI_OF_NODE = 1,   /* the node's name follows cn */
        PKI_TO_SELF = 2,   /* the kubeconfig leads to this node's API server, not to the cluster's endpoint */
        PKI_FOR_AGENT = 4, /* the agent's group reads the key */
        PKI_CONTROL_PLANE = 8, /* of API server, controller-manager or scheduler: a witness has none */
        PKI_WAS_ADMIN = 16,    /* kubeadm before 1.33.12 and 1.34.8 adds O=kubeadm:cluster-admins */
        PKI_OPTIONAL = 32,     /* a working master may lack it */
};

struct pki_row {
        enum pki_dir dir;
        enum pki_form form;
        const char *name;   /* kubeadm's sub-phase */
        const char *file;   /* in dir, without its ending */
        const char *signer; /* by name; NULL: a CA, or no certificate */
        const char *cn, *o; /* o NULL: none */
        unsigned eku;       /* PKI_EKU_* */
        unsigned flags;
        int (*sans)(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                    struct pki_error *e); /* NULL: none */
};

#define PKI_CLUSTER_CA "ca" /* the CA that signs API server, clients and kubeconfigs */

enum { PKI_ROWS = 19 };
extern const struct pki_row pki_rows[PKI_ROWS]; /* in the order in which they are written */

const struct pki_row *pki_row_find(const char *name);
/* Of an etcd elsewhere nothing is ours but what --etcd-certfile names; a witness needs less, too. */
bool pki_row_needed(const struct pki_row *row, const struct pki_params *p);

/* As `kubeadm certs renew NAME` has it: "admin.conf" of the row "admin". */
enum { PKI_TITLE_SIZE = 32 };
void pki_row_title(const struct pki_row *row, char out[PKI_TITLE_SIZE]);

/* The endings of the files that hold its key and its certificate. */
const char *pki_row_key(const struct pki_row *row);
const char *pki_row_crt(const struct pki_row *row);
/* Root, directory, file and the ending. -ENAMETOOLONG. */
int pki_row_path(const struct pki_row *row, const struct pki_params *p, const char *ending,
                 char out[PATH_MAX]);

#endif
