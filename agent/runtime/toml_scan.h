/* The statements of a TOML text one by one, with their places. For agent/runtime/toml.c. */
#ifndef AGENT_RUNTIME_TOML_SCAN_H
#define AGENT_RUNTIME_TOML_SCAN_H

#include "agent/runtime/toml.h"

struct toml_key {
        char part[TOML_MAX_DEPTH][TOML_MAX_KEY];
        size_t begin[TOML_MAX_DEPTH], end[TOML_MAX_DEPTH]; /* of each part in the text, quotes included */
        size_t n;
};
enum toml_kind { TOML_END, TOML_TABLE, TOML_ARRAY_TABLE, TOML_PAIR };
struct toml_statement {
        enum toml_kind kind;
        struct toml_key key; /* as written: of a pair, relative to its table */
        size_t begin, end;   /* of its lines, line break included */
        size_t value, value_size;
        unsigned line;
        bool dotted; /* a pair whose key has several parts */
};
struct toml_cursor {
        const char *s;
        size_t n, at;
        unsigned line;
};

/* 0 or -EINVAL with *e. TOML_END at the end of the text. */
int toml_next(struct toml_cursor *c, struct toml_statement *ret, struct toml_error *e);

/* Where a statement stands: the table that it is in, and its full name. */
struct toml_place {
        struct toml_key table, full; /* without places in the text */
        bool array;                  /* in an array of tables, whose settings have no path */
};
int toml_enter(struct toml_place *p, const struct toml_statement *s, struct toml_error *e);
/* How many parts the beginnings of both have in common. */
size_t toml_common(const struct toml_key *k, const char *const *path);

/* The values of an array one by one, with the cursor behind its "[" at first: 1; 0 at its end; -EINVAL. */
struct toml_item {
        size_t begin, end;
};
int toml_next_item(struct toml_cursor *c, struct toml_item *ret, struct toml_error *e);

/* *text becomes `with`, which it owns then. */
void toml_replace(char **text, size_t *size, char *with, size_t with_size);

#endif
