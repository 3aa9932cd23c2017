/* The state of one pki_install(), shared by install.c and install_leaves.c. */
#ifndef PKI_INSTALL_PRIV_H
#define PKI_INSTALL_PRIV_H

#include "pki/authority_priv.h"
#include "pki/install.h"
#include "pki/pair.h"

struct install {
        struct pki_params p;
        enum pki_kind kind;
        struct pki_trust_set trust;
        struct pki_authority issuer, other; /* `other` is empty if a repair finds only the issuer */
        X509 *issuer_crt, *other_crt;       /* NULL for a service account key */
        char *accepted, *known;             /* PEM: the content of the CA file, and both versions */
        const char *cross;                  /* the issuer's, or NULL if it has none that is valid */
        pki_report_fn report;               /* may be NULL */
        void *userdata;
        bool marked; /* the marker is on disk, and something may have been written */
};

/* Writes the marker, unless it is there. Call it before each write. */
int install_mark(struct install *install, struct pki_error *e);
struct install_file {
        const char *path, *text; /* a NULL text leaves the file alone */
};
/* Replaces a key and then its public file. Both are on disk before either is renamed, so a full disk leaves
 * a matching pair. The files keep their owner and mode, except that others lose access to the key. A missing
 * file gets the mode 0600. */
int install_put(struct install *install, struct install_file key, struct install_file public,
                struct pki_error *e);

bool install_has_leaf(const struct install *install, const struct pki_row *row);
int install_leaf(struct install *install, const struct pki_row *row, struct pki_error *e);
/* Fails if the leaf is a kubeconfig that exists and cannot be loaded. */
int install_check_leaf(const struct install *install, const struct pki_row *row, struct pki_error *e);
/* Returns true if the leaf has its own file, and lacks the cross certificate there. */
bool install_needs_cross(const struct install *install, const struct pki_row *row);
bool install_is_stale(const struct install *install, const struct pki_row *row);

#endif
