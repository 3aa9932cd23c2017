/* Text from elsewhere on its way to a terminal or a journal: names, reasons, files, what servers answer.
 * Hidden is what a terminal obeys or what makes a line read otherwise than it is: control characters (in
 * UTF-8 also U+0080 to U+009F), marks of direction, separators of lines, the byte order mark, and bytes that
 * are no UTF-8. Letters of every language stay. */
#ifndef AGENT_BASE_CLEAN_H
#define AGENT_BASE_CLEAN_H

#include "agent/util/macros.h"
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

/* The bytes of the character at s, and which one it is; 0: they are no UTF-8. */
size_t clean_decode(const char *s, unsigned *ret_code);
/* Print it with each hidden byte as \xNN. `lines`: but for line breaks and tabs. */
void clean_print(FILE *out, const char *text, int lines);
/* As printf(), but one line, whatever the arguments hold, and its end. */
void clean_line(FILE *out, const char *fmt, ...) PRINTF_LIKE(2, 3);
void clean_vline(FILE *out, const char *fmt, va_list ap) PRINTF_LIKE(2, 0);
/* Each hidden byte becomes a blank, in place. */
void clean_blank(char *text);

#endif
