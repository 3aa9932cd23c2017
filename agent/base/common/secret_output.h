/* The protection of a key, token or snapshot that a command prints. The shell creates the file of a
 * redirection with the user's umask, which usually lets everybody read it. */
#ifndef AGENT_BASE_SECRET_OUTPUT_H
#define AGENT_BASE_SECRET_OUTPUT_H

#include "agent/base/common/error.h"

enum { SECRET_OUTPUT_FILE = 1 };
/* Gives standard output mode 0600 if it is a regular file that others can access. Call it before the secret
 * is created. If the file already has content, like a log, a change is reported on standard error.
 *
 * Returns SECRET_OUTPUT_FILE for a regular file, and 0 for a terminal, pipe or device, which it leaves alone.
 * Returns a negative errno with *e if the file stays accessible; the caller must not print the secret then.
 * `e` may be NULL. */
[[nodiscard]] int secret_output_protect(struct error *e);

#endif
