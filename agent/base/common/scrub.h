/* Redaction of secrets in text that leaves the machine. Pure. When in doubt, it removes too much.
 *
 * Removed:
 *  - private keys in PEM, also with \n escapes as in JSON, and in base64 (a kubeconfig's client-key-data);
 *  - bootstrap and enrollment tokens (abcdef.0123456789abcdef; the ID is kept), and JSON web tokens;
 *  - 64 hexadecimal digits (certificate keys and VIP keys), unless "sha256:" marks them as a digest;
 *  - the user and password in a URL or before a proxy's address, and the word after "Bearer" or "Basic";
 *  - custom HTTP headers, whatever their names, and the signature or key in a URL's query;
 *  - any value whose name indicates a secret (password, secret, token, credential, auth, key-data, and
 *    "value", the field of an environment variable), on all of its lines: in quotes (also escaped ones),
 *    in a list, in the block below the name, or as the next word or list item.
 *
 * Kept:
 *  - true, false, null and the names within a structure;
 *  - error messages ("token: connection refused");
 *  - a number, path or digest after a name that only describes a secret (tokenTTL, passwordFile). */
#ifndef AGENT_BASE_SCRUB_H
#define AGENT_BASE_SCRUB_H

#include <stddef.h>

#define SCRUB_MARK "[removed]"

/* Removes the secrets. *ret is malloc'ed and NUL-terminated. Binary bytes are kept. Returns 0 or -ENOMEM. */
int scrub(const char *text, size_t size, char **ret, size_t *ret_size);
/* Works like scrub(), but keeps the line numbers: a secret of several lines leaves a mark on each. */
int scrub_lines(const char *text, size_t size, char **ret, size_t *ret_size);
/* Removes all options that are not known to be harmless from fstab(5) or /proc/mounts. Call it before
 * scrub(). */
int scrub_mounts(const char *text, size_t size, char **ret, size_t *ret_size);

#endif
