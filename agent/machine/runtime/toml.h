/* A TOML editor that changes single settings in an existing file and preserves every other byte, including
 * comments and order. It parses all of TOML 1.0 that it needs to skip (the four kinds of strings, arrays
 * and inline tables). It rejects anything that it cannot change safely, and reports the line.
 *
 * Debian has no TOML library for C, and those for C++ do not preserve the text. Pure. */
#ifndef AGENT_RUNTIME_TOML_H
#define AGENT_RUNTIME_TOML_H

#include <stddef.h>

enum { TOML_MAX_DEPTH = 12, TOML_MAX_KEY = 256 };

/* The path of a setting: the table names from the outermost inward, then the key. NULL-terminated. */
typedef const char *const toml_path[TOML_MAX_DEPTH];

struct toml_error {
        unsigned line; /* from 1; 0: the error concerns the whole text */
        char what[160];
};

/* A wildcard that matches any name in a path for toml_below(). */
extern const char toml_any[];

/* Checks that the text is valid TOML without duplicate keys or tables. Returns 0, or -EINVAL with *e. */
int toml_check(const char *text, size_t size, struct toml_error *e);
/* Finds the raw value at `path` ("\"systemd\"", "true", "[1, 2]"), borrowed from `text`. Returns 1 with
 * its line in e->line, or 0 if it is absent. Returns -EINVAL with *e if the text is not valid TOML or the
 * setting is in an inline table, which is not supported. */
int toml_get(const char *text, size_t size, const char *const *path, const char **ret, size_t *ret_size,
             struct toml_error *e);
/* Tests whether the table `path`, or anything in it, exists. */
int toml_has(const char *text, size_t size, const char *const *path, struct toml_error *e);
/* Tests whether the table `path` has any content. Its header alone ("[a.b]") does not count. Results are
 * as for toml_get(). */
int toml_below(const char *text, size_t size, const char *const *path, struct toml_error *e);
/* Works like toml_get(), but returns a malloc'ed string without its quotes. The value must be a
 * single-line basic or literal string. */
int toml_get_string(const char *text, size_t size, const char *const *path, char **ret, struct toml_error *e);
/* Sets `path` to `value`: replaces the old value, adds a line to its table, or appends a new table. *text
 * is malloc'ed and NUL-terminated. It is replaced, and the old text is wiped. Returns 1 if the text
 * changed, 0 if the value was already set, -EINVAL with *e, or -ENOMEM. */
int toml_set(char **text, size_t *size, const char *const *path, const char *value, struct toml_error *e);
/* Renames the last component of `path` wherever it occurs. Results are as for toml_set(). */
int toml_rename(char **text, size_t *size, const char *const *path, const char *name, struct toml_error *e);
/* Passes each string of the array at `path` to `map`. Returning the same pointer keeps the item, NULL
 * removes it together with its trailing comment, and another string replaces it. Items that are not plain
 * strings are kept. Results are as for toml_set(), and 0 if the array does not exist. */
typedef const char *(*toml_map_fn)(void *userdata, const char *item);
int toml_map(char **text, size_t *size, const char *const *path, toml_map_fn map, void *userdata,
             struct toml_error *e);
/* Copies up to n strings from the array at `path`, each malloc'ed. Returns their number, -EINVAL or
 * -ENOMEM. */
int toml_strings(const char *text, size_t size, const char *const *path, char **ret, size_t n,
                 struct toml_error *e);
/* Returns s as a quoted and escaped basic string (malloc'ed), or NULL if out of memory. */
char *toml_quote(const char *s);

#endif
