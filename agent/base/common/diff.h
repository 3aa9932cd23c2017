/* A human-readable diff of two text files: the removed ("-") and added ("+") lines in order, each with its
 * line number in its own file. Anything that scrub() considers a secret is masked. */
#ifndef AGENT_BASE_DIFF_H
#define AGENT_BASE_DIFF_H

#include <stddef.h>
#include <stdio.h>

/* Prints the diff of two NUL-terminated texts. Each line begins with `indent`. Cannot fail: texts that are
 * too large to compare are shown as one removed block and one added block. */
void diff_print(FILE *out, const char *indent, const char *old, const char *new);

#endif
