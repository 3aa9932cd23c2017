/* A certificate with its key, in any storage form (pki/table.h). This module reads and writes the form in
 * which each has its own file. */
#ifndef PKI_PAIR_H
#define PKI_PAIR_H

#include "pki/cert.h"

enum { PKI_MAX_FILE = 1 << 20 };

/* The arguments of a call to a function in pki.h. */
struct pki_run {
        const struct pki_params *p;
        pki_report_fn report; /* may be NULL */
        void *userdata;
        gid_t agent_gid; /* (gid_t)-1: unknown */
};

void pki_report(const struct pki_run *run, bool made, const char *path);

struct pki_pair {
        char key_path[PATH_MAX], crt_path[PATH_MAX]; /* real paths, including the root */
        mode_t key_mode;
        gid_t key_gid; /* (gid_t)-1: the default group */
        EVP_PKEY *key;
        X509 *crt;             /* always NULL for PKI_KEYS */
        bool new_key, new_crt; /* not on disk yet */
        bool lost_key;         /* the certificate exists, but its key does not */
        bool ended;            /* the new certificate replaces an expired one */
        bool linked;           /* kubelet only: the symlink exists (it may be dangling) */
};

void pki_pair_done(struct pki_pair *pair);
/* Encodes the certificate, or the public key of a pair that has none. */
int pki_pair_public_to_pem(const struct pki_pair *pair, char **ret);

/* Loads the files that exist. Returns -EINVAL if a file cannot be parsed, the key does not match the
 * certificate, or other users can access the key file. */
int pki_pair_load(struct pki_pair *pair, struct pki_error *e);
/* Loads like pki_pair_load(), where crt_path is the public key. All masters of a cluster share this key
 * pair, and generating a new one would invalidate every service account token. */
int pki_pair_load_keys(struct pki_pair *pair, struct pki_error *e);

/* Writes the new files, the key before the certificate, and reports both. A dry run only reports. */
int pki_pair_write(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e);
int pki_pair_write_key(const struct pki_run *run, const struct pki_pair *pair, struct pki_error *e);

/* Load a single key or certificate, for other storage forms. Every error fills *e, also -ENOENT. */
int pki_load_key(const char *path, mode_t mode, EVP_PKEY **ret, struct pki_error *e);
int pki_load_cert(const char *path, X509 **ret, struct pki_error *e);
/* Creates the directory (0755) and writes the file. An existing file is overwritten only with `replace`. */
int pki_put(const char *path, mode_t mode, gid_t gid, const char *text, bool replace, struct pki_error *e);

#endif
