/* Progress output for long waits, on standard output. A terminal shows one line that is updated in place.
 * Other outputs, and terminals with TERM=dumb, get a plain line every ten seconds.
 *
 * The reason for a wait is usually a transient error, such as a refused connection while a server starts.
 * It is therefore printed only in verbose mode or after 30 seconds, on a line that stays. */
#ifndef AGENT_BASE_PROGRESS_H
#define AGENT_BASE_PROGRESS_H

#include "agent/base/common/wait.h"
#include "agent/base/util/macros.h"
#include <stdio.h>

#define PROGRESS_ERASE "\r\033[K" /* erases the terminal's current line */

/* Returns the width of a terminal whose line can be updated in place, or 0 for any other output. */
size_t progress_columns(FILE *f);

struct progress {
        const char *phase; /* set by the caller, like `verbose`; the rest starts as zero */
        bool verbose;
        double next_line_s; /* the elapsed time at which the next plain line is due */
        char reason[32];    /* the start of the reason that was printed last */
};

/* Shows "[PHASE] waiting WHAT (12 s elapsed)" if an update is due. Call it in every round of the wait `w`.
 * `what` completes the sentence: "for etcd". `reason` may be NULL. */
void progress_update(struct progress *p, const struct waiting *w, const char *what, const char *reason);
/* Erases the terminal's progress line, if there is one. Call it when a wait ends, before any other output.
 * Like the terminal, that line is shared by the whole process, so threads must serialize their calls. */
void progress_clear(void);
/* Prints and flushes an ordinary line during a wait. Works like clean_line(), after progress_clear(). */
void progress_print(const char *fmt, ...) PRINTF_LIKE(1, 2);

#endif
