/* Detection of Unicode characters that look like ASCII. Web pages, word processors and Chinese or Japanese
 * input methods substitute them for spaces, dashes, quotes, colons and commas. Pure. */
#ifndef AGENT_BASE_LOOKALIKE_H
#define AGENT_BASE_LOOKALIKE_H

#include <stddef.h>

/* Describes the first such character in `size` bytes of text, as a sentence without a period: `"X"
 * (U+2011) only looks like "-"`. Returns false if there is none. 80 bytes are enough for `out`. */
bool lookalike_find(const char *text, size_t size, char *out, size_t out_size);

#endif
