/* The printed form of a log line's text, which is valid UTF-8 and has nothing that a terminal interprets. */
#ifndef AGENT_LOGS_TEXT_H
#define AGENT_LOGS_TEXT_H

#include <stdio.h>

/* Prints the text as clean_print() does, with tabs kept and with NUL as \x00. */
void log_text_print(FILE *out, const char *text, size_t size);

#endif
