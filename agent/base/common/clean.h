/* The sanitizer for untrusted text (names, reasons, files, server responses) that goes to a terminal or
 * the journal. It hides characters that a terminal interprets or that change how a line reads: control
 * characters (in UTF-8 also U+0080 to U+009F), bidirectional marks, line separators, the byte order mark,
 * and bytes that are not valid UTF-8. Letters of all languages are kept. */
#ifndef AGENT_BASE_CLEAN_H
#define AGENT_BASE_CLEAN_H

#include "agent/base/util/macros.h"
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

/* Prints the text with each hidden byte as \xNN. If `lines` is set, line breaks and tabs are kept. */
void clean_print(FILE *out, const char *text, int lines);
/* Works like printf(), but prints exactly one line, whatever the arguments contain, and appends the
 * newline. */
void clean_line(FILE *out, const char *fmt, ...) PRINTF_LIKE(2, 3);
void clean_vline(FILE *out, const char *fmt, va_list ap) PRINTF_LIKE(2, 0);
/* Replaces each hidden byte with a space, in place. */
void clean_blank(char *text);

#endif
