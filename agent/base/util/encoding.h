/* Hex and base64 with padding (RFC 4648 sections 8 and 4). Pure, and no copy of the data is left behind. */
#ifndef AGENT_UTIL_ENCODING_H
#define AGENT_UTIL_ENCODING_H

#include <stddef.h>

/* Encodes the data as lowercase hex. `out` must have room for 2 * size + 1 bytes. */
void hex_encode(const void *data, size_t size, char *out);
/* Decodes exactly 2 * size lowercase hex digits. Returns 0 or -EBADMSG. */
int hex_decode(const char *text, void *out, size_t size);

#define BASE64_LENGTH(size) (((size_t)(size) + 2) / 3 * 4)
/* Encodes less than 1 GiB as one line. `out` must have room for BASE64_LENGTH(size) + 1 bytes. */
void base64_encode(const void *data, size_t size, char *out);
/* Decodes a text without white space, and returns the size of the data. Returns -EBADMSG if the text is
 * invalid, or if `room` is less than that size rounded up to a multiple of three. */
int base64_decode(const char *text, size_t length, void *out, size_t room);

#endif
