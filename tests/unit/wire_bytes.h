/* Literal protobuf messages, which may contain NUL bytes. */
#ifndef TESTS_UNIT_WIRE_BYTES_H
#define TESTS_UNIT_WIRE_BYTES_H

#include <stddef.h>

struct wire_bytes {
        const char *data;
        size_t size;
};
/* Expands to two arguments, or to the members of a struct wire_bytes. */
#define BYTES(text) (text), sizeof(text) - 1

#define VARINT_MAX      "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" /* UINT64_MAX */
#define VARINT_OVERFLOW "\x80\x80\x80\x80\x80\x80\x80\x80\x80\x02" /* one more */

#endif
