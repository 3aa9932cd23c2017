/* UTF-8 as in RFC 3629 section 4: no overlong forms, no surrogates, nothing above U+10FFFF. Pure. mbrtoc32()
 * is not suitable, because it depends on the locale. */
#ifndef AGENT_UTIL_UTF8_H
#define AGENT_UTIL_UTF8_H

#include <stddef.h>

constexpr size_t UTF8_MAX = 4; /* the bytes of the longest character */

/* Decodes the character at s into *ret_code. Returns its length in bytes, or 0 if it is invalid or longer
 * than size > 0. Never reads past a NUL, so UTF8_MAX is a safe size for any string. */
size_t utf8_decode(const char *s, size_t size, unsigned *ret_code);
/* Returns the offset of the first invalid byte, or `size` if there is none. */
size_t utf8_span(const char *s, size_t size);
/* Replaces each invalid byte with '?', so that JSON can hold the text. */
void utf8_repair(char *s, size_t size);

#endif
