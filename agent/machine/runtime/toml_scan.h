/* A scanner that returns the statements of a TOML text with their positions. Private to
 * agent/machine/runtime/toml*.c. */
#ifndef AGENT_RUNTIME_TOML_SCAN_H
#define AGENT_RUNTIME_TOML_SCAN_H

#include "agent/machine/runtime/toml.h"

struct toml_key {
        char part[TOML_MAX_DEPTH][TOML_MAX_KEY];
        size_t begin[TOML_MAX_DEPTH], end[TOML_MAX_DEPTH]; /* offsets of each part, including quotes */
        size_t n;
};
enum toml_kind { TOML_END, TOML_TABLE, TOML_ARRAY_TABLE, TOML_PAIR };
struct toml_statement {
        enum toml_kind kind;
        struct toml_key key; /* as written; a pair's key is relative to its table */
        size_t begin, end;   /* offsets of its lines, including the line break */
        size_t value, value_size;
        unsigned line;
        bool dotted; /* a pair whose key has several parts */
};
struct toml_cursor {
        const char *s;
        size_t n, at;
        unsigned line;
};

/* Reads the next statement, which has the kind TOML_END at the end of the text. Returns 0, or -EINVAL with
 * *e. */
int toml_next(struct toml_cursor *c, struct toml_statement *ret, struct toml_error *e);

/* The context of a statement: its enclosing table and its full name. */
struct toml_place {
        struct toml_key table, full; /* without offsets */
        bool array;                  /* in an array of tables, whose settings have no path */
};
int toml_enter(struct toml_place *p, const struct toml_statement *s, struct toml_error *e);
/* Returns the number of leading parts that the key and the path have in common. */
size_t toml_common(const struct toml_key *k, const char *const *path);

/* toml_next_item() iterates over the values of an array. The cursor must start after the "[". It returns
 * 1, 0 at the end of the array, or -EINVAL. */
struct toml_item {
        size_t begin, end;
};
int toml_next_item(struct toml_cursor *c, struct toml_item *ret, struct toml_error *e);

/* Replaces *text with `with`, and takes ownership of `with`. */
void toml_replace(char **text, size_t *size, char *with, size_t with_size);

#endif
