/* The files that a master needs in order to start, and lacks. `triarch status` and `triarch recover` ask the
 * same function, so the advice and the command agree. Changes nothing. */
#ifndef AGENT_RECHECK_MISSING_FILES_H
#define AGENT_RECHECK_MISSING_FILES_H

#include "agent/base/config/settings.h"
#include "pki/table.h"

enum missing_kind {
        MISSING_MANIFEST, /* can be rendered */
        MISSING_LEAF,     /* a certificate, its key or a kubeconfig; can be issued */
        MISSING_SHARED,   /* a CA, or a key that all masters share */
        MISSING_NAMED,    /* another file that a flag names */
};
/* `path` has no root. A result other than 0 stops the search and is returned. */
typedef int (*missing_fn)(void *userdata, enum missing_kind kind, const char *path);
/* Calls fn for each missing file. A file that this process may not see is not missing, and neither is a
 * manifest that a command has moved aside, the key of a CA, which may be external, or a certificate of
 * triarch itself that such a CA has yet to sign. */
int missing_each(const char *root, const struct config *c, missing_fn fn, void *userdata);

/* Tells whether the certificate and the key of the leaf's CA exist. `p` has no root. */
bool missing_can_issue(const char *root, const struct pki_params *p, const struct pki_row *leaf);

struct missing_files {
        size_t n;
        char first[PATH_MAX];
        bool in_cert_dir; /* one of them is in the certificates directory */
};
struct missing_files missing_count(const char *root, const struct config *c);

#endif
