/* Helpers for NUL-terminated strings. Pure. */
#ifndef AGENT_UTIL_TEXT_H
#define AGENT_UTIL_TEXT_H

#include "agent/base/util/macros.h"

/* Appends to the string in a buffer of `size` bytes, and truncates what does not fit. */
void text_append(char *out, size_t size, const char *fmt, ...) PRINTF_LIKE(3, 4);
bool text_has_suffix(const char *text, const char *suffix);

#endif
