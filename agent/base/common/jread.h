/* A table-driven reader for JSON objects, for triarch's own files and for messages from peers. Every field
 * in the table must be present, have the right type and be within its bounds. Other fields are ignored,
 * because a newer release may have added them. An incompatible change requires a new "format" number; the
 * default is 1. Pure. jansson parses the text: it is small, strict on request, and reports line and
 * position in errors. */
#ifndef AGENT_BASE_JREAD_H
#define AGENT_BASE_JREAD_H

#include "agent/base/util/encoding.h"
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

enum jread_type {
        JREAD_STRING, /* char[size]: at most size - 1 bytes, no control characters */
        JREAD_TEXT,   /* const char *, borrowed from the object; at most size bytes */
        JREAD_INT,    /* int64_t, min..max */
        JREAD_BOOL,   /* bool */
        JREAD_HEX,    /* uint8_t[size]: exactly that many bytes, lower case */
        JREAD_ID,     /* uint64_t: 16 hex digits, lower case */
        JREAD_ARRAY,  /* json_t *, borrowed; at most size elements */
        JREAD_OBJECT, /* json_t *, borrowed */
};
struct jread_field { /* a table ends with a NULL name */
        const char *name;
        enum jread_type type;
        void *target;
        size_t size;
        int64_t min, max;
};

/* The rows of a table. `array` must be an array, because its size is the limit. `to` is a pointer. */
/* clang-format off */
#define JFIELD_STRING(name, array)     { (name), JREAD_STRING, (array), sizeof(array), 0, 0 }
#define JFIELD_HEX(name, array)        { (name), JREAD_HEX, (array), sizeof(array), 0, 0 }
#define JFIELD_TEXT(name, to, size)    { (name), JREAD_TEXT, (to), (size), 0, 0 }
#define JFIELD_INT(name, to, min, max) { (name), JREAD_INT, (to), 0, (min), (max) }
#define JFIELD_BOOL(name, to)          { (name), JREAD_BOOL, (to), 0, 0, 0 }
#define JFIELD_ID(name, to)            { (name), JREAD_ID, (to), 0, 0, 0 }
#define JFIELD_ARRAY(name, to, size)   { (name), JREAD_ARRAY, (to), (size), 0, 0 }
#define JFIELD_OBJECT(name, to)        { (name), JREAD_OBJECT, (to), 0, 0, 0 }
/* clang-format on */

/* Reads the object into the targets. Returns 0; -EPROTO if the format needs a newer release; or -EBADMSG
 * with the name of the invalid field in *ret_bad (borrowed from the table; "" if `o` is not an object).
 * ret_bad may be NULL. After an error, the targets are undefined. */
int jread_object(const json_t *o, const struct jread_field *fields, const char **ret_bad);
/* Parses exactly one JSON document. Returns NULL if it is malformed or has trailing data, duplicate keys
 * or a NUL in a string. */
json_t *jread_parse(const void *data, size_t size);

/* Makes the JSON library wipe all memory that it frees, for programs that keep keys in JSON. Applies to
 * the whole process; call it before any other JSON function. */
void jread_wipe_on_free(void);

/* These convert a 64-bit ID from and to 16 lowercase hex digits. json_id() returns NULL without memory. */
int hex_decode_id(const char *text, uint64_t *ret);
json_t *json_id(uint64_t id);

/* Returns the string under `key`, or "" if there is none. */
static inline const char *json_text(const json_t *o, const char *key) {
        const char *s = json_string_value(json_object_get(o, key));

        return s ? s : "";
}

/* Return the value under `key`, or false or 0 if it is missing or has another type. */
bool json_flag(const json_t *o, const char *key);
json_int_t json_int(const json_t *o, const char *key);
/* Returns the borrowed value two levels below `o`, or NULL. */
json_t *json_at(const json_t *o, const char *outer, const char *inner);
/* Returns the first object of an array whose json_text() under `key` is `value`, or NULL. */
const json_t *json_find(const json_t *array, const char *key, const char *value);

static inline void jread_decref(json_t **o) { /* CLEANUP(jread_decref) json_t *o = ... */
        json_decref(*o);
}

#endif
