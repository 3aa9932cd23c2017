/* Declarations of authority.c for the other files of pki/. */
#ifndef PKI_AUTHORITY_PRIV_H
#define PKI_AUTHORITY_PRIV_H

#include "pki/authority.h"
#include "pki/ossl.h"

/* Returns 0 or -ENOMEM. */
int authority_id_of(const X509 *crt, struct pki_id *ret);
/* Returns true if the key ring that belongs to this CA file has the certificate. */
bool authority_is_in_keyring(const char *ca_path, const X509 *ca);
/* Creates the key ring's directory, and writes its path. */
int authority_make_keyring(const struct pki_params *p, char out[PATH_MAX], struct pki_error *e);

struct authority_files { /* ca.crt and ca.key, or their equivalents, with the root */
        char public[PATH_MAX], key[PATH_MAX];
};
int authority_files(const struct pki_params *p, enum pki_kind kind, struct authority_files *ret,
                    struct pki_error *e);
/* Reads a file. *ret stays NULL if it is missing. */
int authority_read(const char *path, char **ret, struct pki_error *e);
/* Returns the second PEM block of a text, or NULL. */
const char *authority_next_block(const char *text);

#endif
