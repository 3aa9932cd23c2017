/* One version of a CA or of the service account key, and its files in the key ring:
 *
 *      ring/signer-ID.pem      the CA certificate or the public key; written last
 *      ring/signer-ID.key      the private key, unless the CA is external
 *      ring/signer-ID.cross    the CA certificate, signed by the CA before it; optional
 *
 * Files are only added. pki/install.h derives ca.crt, ca.key, sa.pub, sa.key and the leaves from them. */
#ifndef PKI_AUTHORITY_H
#define PKI_AUTHORITY_H

#include "pki/kind.h"
#include "pki/pki.h"

#define PKI_AUTHORITY_PREFIX "signer-"
#define PKI_AUTHORITY_PUBLIC "pem"
#define PKI_AUTHORITY_KEY    "key"
#define PKI_AUTHORITY_CROSS  "cross"

struct pki_authority { /* the texts are owned, and each is a single PEM block */
        struct pki_id id;
        char *public;
        char *key, *cross; /* may be NULL */
};
void pki_authority_done(struct pki_authority *a);

/* Builds an authority from the first block of each text, and derives its ID. `key` and `cross` may be NULL.
 * Returns -ENOMEM, or -EINVAL if a text cannot be parsed or is for another key than `public`. Pure. */
int pki_authority_parse(const char *public, const char *key, const char *cross, struct pki_authority *ret);

/* Formats the path of a file in the key ring, with the root. Returns false if it is too long. */
bool pki_authority_path(const struct pki_params *p, struct pki_id id, const char *ending, char out[PATH_MAX]);
/* Loads an authority from the key ring. Returns -ENOKEY if it is missing or damaged. */
int pki_authority_load(const struct pki_params *p, struct pki_id id, struct pki_authority *ret,
                       struct pki_error *e);
/* Adds an authority to the key ring, unless the key ring has it. */
int pki_authority_store(const struct pki_params *p, const struct pki_authority *a, struct pki_error *e);

/* Reads the authority that issues on this machine, with its cross certificate if the key ring has one. With
 * `alone`, a file that also lists other CAs or public keys is an error. */
int pki_authority_current(const struct pki_params *p, enum pki_kind kind, bool alone,
                          struct pki_authority *ret, struct pki_error *e);

/* ---- successors (authority_make.c). The new CA is valid for p->ca_s from p->now ---- */

/* Generates a successor with a new key. It has a cross certificate if the old CA is able to sign one.
 * Returns -EREMOTE for an external or intermediate CA, as the next function does. */
int pki_authority_generate(const struct pki_params *p, enum pki_kind kind, const struct pki_authority *old,
                           struct pki_authority *ret, struct pki_error *e);
/* Issues the old CA's certificate again, with the same key, subject and extensions. */
int pki_authority_extend(const struct pki_params *p, enum pki_kind kind, const struct pki_authority *old,
                         struct pki_authority *ret, struct pki_error *e);
/* Takes the successor from the operator's files. `key_path` is NULL for an external CA. Returns 1 if it has
 * the old CA's key, and 0 if it has a new one. */
int pki_authority_import(const struct pki_params *p, const char *crt_path, const char *key_path,
                         const struct pki_authority *old, struct pki_authority *ret, struct pki_error *e);

#endif
