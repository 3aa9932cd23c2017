/* Secrets out of a text that leaves the machine. Pure. What is removed errs on the side of too much:
 *   private keys in PEM, also behind \n as in JSON, and base64 of them (kubeconfig's client-key-data)
 *   bootstrap and enrolment tokens (abcdef.0123456789abcdef: the id stays), JSON web tokens,
 *   64 hexadecimal digits that are no digest ("sha256:" before them): certificate and VIP keys
 *   user and password in a URL or before a proxy's address, what follows "Bearer" or "Basic"
 *   the value of a name that says so (password, secret, token, credential, auth, key-data, and "value", which
 * is what an environment variable's is called), whatever it looks like, on as many lines as it has: in quotes
 * (escaped ones, too), in a list, in the block below it, as the next word or item of a list. What stays:
 * true, false, null, names within a structure, why something failed ("token: connection refused"), and behind
 * a name that tells of a secret but holds none (tokenTTL, passwordFile) a number, a path or a digest. */
#ifndef AGENT_BASE_SCRUB_H
#define AGENT_BASE_SCRUB_H

#include <stddef.h>

#define SCRUB_MARK "[removed]"

/* *ret: malloc'ed, NUL-terminated. Bytes that are no text stay. -ENOMEM. */
int scrub(const char *text, size_t size, char **ret, size_t *ret_size);
/* Works like scrub(), but keeps the line numbers: a secret of several lines leaves a mark on each. */
int scrub_lines(const char *text, size_t size, char **ret, size_t *ret_size);
/* Of fstab(5) or /proc/mounts, before scrub(): options stay that are known to be no secret. */
int scrub_mounts(const char *text, size_t size, char **ret, size_t *ret_size);

#endif
