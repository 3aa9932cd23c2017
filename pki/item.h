/* The processing of one row of the certificate table: load, generate a key, sign, validate and write. */
#ifndef PKI_ITEM_H
#define PKI_ITEM_H

#include "pki/pair.h"
#include "pki/table.h"

enum { PKI_SERVER_SIZE = 300 };

/* Do not copy this struct: `spec` points into the other fields. */
struct pki_item {
        const struct pki_row *row; /* NULL: the item is unused */
        const struct pki_pair *ca; /* the signer; NULL for a CA */
        char path[PATH_MAX];       /* FILE.crt or FILE.conf, including the root */
        char cn[300];
        GENERAL_NAMES *sans;
        struct pki_spec spec; /* what the certificate must contain */
        struct pki_pair pair;

        /* Kubeconfigs only (pki/conf.h). */
        char server[PKI_SERVER_SIZE];
        const char *ca_pem; /* the CAs to embed; borrowed. NULL: the signer */
        bool exists;
        bool by_file;   /* refers to the file that the kubelet rotates, which holds the pair */
        bool satisfied; /* when CSRs are written: this item needs none */
};

/* Builds the specification for the row, and reads only the files that its SANs depend on. Call
 * pki_item_done() after an error too. */
int pki_item_init(const struct pki_run *run, const struct pki_row *row, struct pki_item *item,
                  struct pki_error *e);
void pki_item_done(struct pki_item *item);

/* Returns -EINVAL unless the certificate of `pair`, which need not be the item's own, meets the item's
 * specification. */
int pki_item_check(const struct pki_run *run, const struct pki_item *item, const struct pki_pair *pair,
                   struct pki_error *e);

/* Loads the existing files. If a CA's certificate and key are both missing, no certificate that it signed
 * may exist. */
int pki_item_load(const struct pki_run *run, struct pki_item *item, struct pki_error *e);
/* Validates the certificate, or signs a new one if it is missing or is an expired leaf. The item must be
 * loaded and have a key. */
int pki_item_settle(const struct pki_run *run, struct pki_item *item, struct pki_error *e);
/* Writes the new files and reports every file. */
int pki_item_write(const struct pki_run *run, const struct pki_item *item, struct pki_error *e);
/* Writes a key, and a CSR next to the future certificate. Does nothing if an unexpired certificate exists.
 * Call it after pki_item_load(), instead of the remaining steps. */
int pki_item_request(const struct pki_run *run, struct pki_item *item, struct pki_error *e);

/* Loads and validates the named CA with its key. Returns -EINVAL and fills *e if it is invalid or missing. */
int pki_ca_load(const struct pki_run *run, const char *name, struct pki_item *ca, struct pki_error *e);
/* Reports that `path` needs a certificate from an external CA, and returns -EINVAL. */
int pki_fail_external(struct pki_error *e, const char *path, const struct pki_pair *ca);

#endif
