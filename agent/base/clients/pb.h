/* The protocol buffers wire format, as far as etcd and the container runtimes need it: varints,
 * strings, bytes and nested messages. Field numbers come from the interfaces' public definitions. Unknown
 * fields, including fixed-width ones, are skipped as the format requires. The code is not generated:
 * triarch needs only a few fields of each message, and a generator with its runtime and output would
 * be many times larger. */
#ifndef AGENT_CLIENTS_PB_H
#define AGENT_CLIENTS_PB_H

#include "agent/base/util/macros.h"
#include <stdint.h>

/* A message being written. Initialize it with zeros. An allocation failure is recorded in `failed`, so the
 * caller checks only once at the end. Memory is wiped before it is freed, because it may contain
 * passwords. */
struct pb_out {
        uint8_t *data;
        size_t size, capacity;
        bool failed;
};

void pb_out_done(struct pb_out *o);
/* Write scalar fields. As in proto3, the number 0 and an empty string are omitted. */
void pb_number(struct pb_out *o, unsigned field, uint64_t value);
void pb_text(struct pb_out *o, unsigned field, const char *s); /* NULL is omitted */
void pb_bytes(struct pb_out *o, unsigned field, const void *data, size_t size);
/* Writes a nested message, even if it is empty. Consumes `sub`. */
void pb_sub(struct pb_out *o, unsigned field, struct pb_out *sub);
/* Writes one entry of a map<string, string>. */
void pb_entry(struct pb_out *o, unsigned field, const char *key, const char *value);

/* A message being read. It borrows the bytes. */
struct pb_in {
        const uint8_t *at, *end;
};
struct pb_value {
        unsigned field;
        bool is_data;        /* true: data and size are valid; false: number is */
        uint64_t number;     /* varint, or fixed width */
        const uint8_t *data; /* string, bytes or message; points into the input */
        size_t size;
};

static inline struct pb_in pb_in(const void *data, size_t size) {
        const uint8_t *at = data;

        return (struct pb_in){ at, at ? at + size : at };
}
static inline struct pb_in pb_within(const struct pb_value *v) {
        return pb_in(v->data, v->is_data ? v->size : 0);
}
/* Reads the next field. Returns 1, 0 at the end, or -EBADMSG if the field is truncated or invalid. */
int pb_next(struct pb_in *in, struct pb_value *ret);
/* Finds the first field with this number, and validates the rest of the message. Returns 1, 0 if there is
 * no such field, or -EBADMSG. */
int pb_find(struct pb_in in, unsigned field, struct pb_value *ret);
/* Reads the next occurrence of a repeated string or message. Returns what pb_next() does. */
int pb_next_of(struct pb_in *in, unsigned field, struct pb_value *ret);

/* A row of a table for pb_read(), with exactly one target. A table ends with { 0 }. */
struct pb_field {
        unsigned field;
        uint64_t *number;
        bool *flag;
        struct pb_value *data; /* string, bytes or message */
};
/* Reads the table's fields into their targets. The last occurrence wins, and an absent field leaves its
 * target unchanged. Returns 0, or -EBADMSG if the message is invalid or a field has the wrong wire type. */
int pb_read(struct pb_in in, const struct pb_field *fields);

/* Stores a NUL-terminated copy of a string in *ret and frees the previous value, so the last occurrence
 * wins. Returns 0, -EBADMSG if the value contains a NUL or is not length-delimited, or -ENOMEM. */
int pb_copy_text(const struct pb_value *v, char **ret);
/* Copies the key and value of a map entry. The caller frees both. An absent key or value is "". */
int pb_copy_entry(const struct pb_value *v, char **ret_key, char **ret_value);

#endif
