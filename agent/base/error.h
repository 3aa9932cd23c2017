/* A user's mistake or a failed step: one value that carries what the message needs. */
#ifndef AGENT_BASE_ERROR_H
#define AGENT_BASE_ERROR_H

#include "agent/util/macros.h"
#include "pki/pki.h"

/* Exit status, as kubeadm's. */
enum exit_status { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_PREFLIGHT = 2, EXIT_INPUT = 3 };

struct error {
        enum exit_status status;
        char file[PATH_MAX];   /* "" when no file is to blame */
        unsigned line, column; /* from 1; 0 unknown */
        char message[1024];    /* what is wrong, with the value, and what to do */
};

/* Fill and return -EINVAL (EXIT_INPUT) or -EIO (others), for `return error_set(...)`. e may be NULL. What
 * users have mistaken is repeated, but the secret half of a token, the private half of a snapshot's key and
 * the password of a URL become asterisks. */
int error_set(struct error *e, enum exit_status status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* The same with a place in a file; returns -EINVAL. */
int error_at(struct error *e, const char *file, unsigned line, unsigned column, const char *fmt, ...)
        PRINTF_LIKE(5, 6);
/* A call failed with the negative errno `r`, which is returned: EXIT_FAILED, "FILE: WHAT: Permission denied".
 * file NULL: none is to blame. */
int error_errno(struct error *e, int r, const char *file, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* The same without the errno's words: "FILE: MESSAGE". */
int error_file(struct error *e, int r, const char *file, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* "out of memory"; returns -ENOMEM. */
int error_memory(struct error *e);
int error_from_pki(struct error *e, enum exit_status status, const struct pki_error *p);

/* One line on stderr: "triarch: FILE:LINE:COLUMN: MESSAGE". Returns e->status, for main(). */
int error_print(const struct error *e);

#endif
