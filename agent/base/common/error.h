/* The error type for invalid input and failed operations. One value carries everything that the message
 * needs. */
#ifndef AGENT_BASE_ERROR_H
#define AGENT_BASE_ERROR_H

#include "agent/base/util/macros.h"
#include "pki/pki.h"

/* Exit statuses, the same as kubeadm's. */
enum exit_status { EXIT_DONE = 0, EXIT_FAILED = 1, EXIT_PREFLIGHT = 2, EXIT_INPUT = 3 };

struct error {
        enum exit_status status;
        char file[PATH_MAX];   /* "" if the error is not about a file */
        unsigned line, column; /* from 1; 0 if unknown */
        char message[1024];    /* the problem, the value and the remedy */
};

/* Fills *e and returns -EINVAL (for EXIT_INPUT) or -EIO (otherwise), for use as `return error_set(...)`. e
 * may be NULL. Messages may quote invalid input, so the secret part of a token, a private snapshot key and
 * the password in a URL are replaced with asterisks. */
int error_set(struct error *e, enum exit_status status, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Does the same with a position in a file. Returns -EINVAL. */
int error_at(struct error *e, const char *file, unsigned line, unsigned column, const char *fmt, ...)
        PRINTF_LIKE(5, 6);
/* Reports a call that failed with the negative errno `r` as EXIT_FAILED, in the form "FILE: MESSAGE:
 * Permission denied". `file` may be NULL. Returns `r`. */
int error_errno(struct error *e, int r, const char *file, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Does the same without the errno text: "FILE: MESSAGE". */
int error_file(struct error *e, int r, const char *file, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Sets "out of memory" and returns -ENOMEM. */
int error_memory(struct error *e);
int error_from_pki(struct error *e, enum exit_status status, const struct pki_error *p);

/* Prints one line on stderr: "triarch: FILE:LINE:COLUMN: MESSAGE". Returns e->status, for main(). */
int error_print(const struct error *e);

#endif
