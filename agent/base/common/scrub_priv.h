/* Declarations that the rules in scrub*.c share. */
#ifndef AGENT_BASE_SCRUB_PRIV_H
#define AGENT_BASE_SCRUB_PRIV_H

#include <stddef.h>
#include <string.h>

struct text {
        const char *v;
        size_t n;
};

bool scrub_starts(struct text t, const char *s);
bool scrub_ends(struct text t, const char *s); /* case-insensitive */
bool scrub_is_word(char c);
bool scrub_after_word(struct text before);
size_t scrub_run(struct text t, bool (*is)(char)); /* the length of the matching prefix */
/* Tells whether the set contains c. Unlike strchr(3), it never matches NUL. */
static inline bool scrub_in(const char *set, char c) {
        return c && strchr(set, c);
}
bool scrub_is_token(struct text t); /* abcdef.0123456789abcdef */

/* scrub_names.c */
bool scrub_names_secret(struct text name);
bool scrub_refers_to_secret(struct text name); /* only describes a secret: tokenTTL, passwordFile */
bool scrub_is_error_text(struct text t);       /* judged by its beginning */
/* Returns the name that decides whether the value after `key` is a secret. For "name: event-ttl, value:" that
 * is the flag or well-known variable, for a taint an empty name, otherwise the key itself. `key` lies within
 * `before`. */
struct text scrub_name_of_value(struct text before, struct text key, struct text rest);
/* Tells whether only whitespace, dashes, quotes and comment signs precede `name` on its line. `name` lies
 * within `before`. */
bool scrub_first_on_line(struct text before, struct text name);

/* The rules. `t` is the rest of the text from the current character, and `before` is the text that
 * precedes it. A rule returns the number of bytes that it matches, or 0. The first *keep of those bytes
 * stay in front of the mark. */
size_t scrub_named_value(struct text t, struct text before, size_t *keep);  /* NAME: VALUE, NAME=VALUE */
size_t scrub_option_value(struct text t, struct text before, size_t *keep); /* --NAME VALUE */
size_t scrub_headers(struct text t, struct text before, size_t *keep);
size_t scrub_query(struct text t, struct text before, size_t *keep);
size_t scrub_pem_key(struct text t, struct text before, size_t *keep);
size_t scrub_base64_key(struct text t, struct text before, size_t *keep);
size_t scrub_hex_key(struct text t, struct text before, size_t *keep);
/* Finds a key whose beginning is cut off, as in the first lines of a journal excerpt. Returns its start
 * offset, or SIZE_MAX if there is none, and sets *ret_end. */
size_t scrub_key_tail(struct text t, size_t *ret_end);
/* Returns the first position from `at` whose character is not in `set`. */
size_t scrub_skip(struct text t, size_t at, const char *set);

#endif
