/* The table of all certificates: the names, subjects and usages of kubeadm 1.36, and triarch's own. */
#ifndef PKI_TABLE_H
#define PKI_TABLE_H

#include "pki/cert.h"

/* The directory of a row's files. pki.h has an ensure function for each of the first three. */
enum pki_dir {
        PKI_CERT_DIR,
        PKI_KUBE_DIR,
        PKI_TRIARCH_DIR,
        PKI_KUBELETS_DIR, /* first created by the kubelet, then renewed by triarch (pki/renew.h) */
};

enum pki_form {
        PKI_PAIR,    /* FILE.key and FILE.crt */
        PKI_KEYS,    /* FILE.key and its public key FILE.pub; no certificate */
        PKI_CONF,    /* FILE.conf, a kubeconfig that embeds both */
        PKI_KUBELET, /* like PKI_CONF until it refers to the rotated file (pki/kubelet.h) */
};

enum {
        PKI_OF_NODE = 1,       /* the node name is appended to cn */
        PKI_TO_SELF = 2,       /* the kubeconfig points to the local API server, not the endpoint */
        PKI_FOR_AGENT = 4,     /* the agent's group reads the key */
        PKI_CONTROL_PLANE = 8, /* for the API server, controller-manager or scheduler; not on a witness */
        PKI_WAS_ADMIN = 16,    /* kubeadm before 1.33.12 and 1.34.8 adds O=kubeadm:cluster-admins */
        PKI_OPTIONAL = 32,     /* a healthy master may lack it */
};

struct pki_row {
        enum pki_dir dir;
        enum pki_form form;
        const char *name;   /* kubeadm's sub-phase */
        const char *file;   /* relative to dir, without the extension */
        const char *signer; /* a row's name; NULL for a CA or PKI_KEYS */
        const char *cn, *o; /* o NULL: none */
        unsigned eku;       /* PKI_EKU_* */
        unsigned flags;
        int (*sans)(const struct pki_row *row, const struct pki_params *p, GENERAL_NAMES *names,
                    struct pki_error *e); /* NULL: none */
};

#define PKI_CLUSTER_CA "ca" /* signs for the API server, its clients and the kubeconfigs */

enum { PKI_ROWS = 19 };
extern const struct pki_row pki_rows[PKI_ROWS]; /* in the order in which they are written */

const struct pki_row *pki_row_find(const char *name);
/* Returns true if this node needs the row. With an external etcd, no etcd certificate is managed here
 * (only the file in --etcd-certfile is monitored). A witness needs no control plane certificates. */
bool pki_row_needed(const struct pki_row *row, const struct pki_params *p);

/* Writes the name that `kubeadm certs renew NAME` uses, such as "admin.conf" for the row "admin". */
enum { PKI_TITLE_SIZE = 32 };
void pki_row_title(const struct pki_row *row, char out[PKI_TITLE_SIZE]);

/* Return the extensions of the files that hold the row's key and certificate. */
const char *pki_row_key(const struct pki_row *row);
const char *pki_row_crt(const struct pki_row *row);
/* Joins the root, directory, file name and extension. Returns 0 or -ENAMETOOLONG. */
int pki_row_path(const struct pki_row *row, const struct pki_params *p, const char *ending,
                 char out[PATH_MAX]);

#endif
