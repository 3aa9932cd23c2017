/* What the rules of scrub*.c share. */
#ifndef AGENT_BASE_SCRUB_PRIV_H
#define AGENT_BASE_SCRUB_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

struct text {
        const char *v;
        size_t n;
};

bool scrub_starts(struct text t, const char *s);
bool scrub_ends(struct text t, const char *s); /* in capitals or not */
bool scrub_is_word(char c);
bool scrub_after_word(struct text before);
size_t scrub_run(struct text t, bool (*is)(char)); /* how many such characters it begins with */
/* strchr(3) finds NUL in every set. */
static inline bool scrub_in(const char *set, char c) {
        return c && strchr(set, c);
}
bool scrub_is_token(struct text t); /* abcdef.0123456789abcdef */

/* scrub_names.c */
bool scrub_says_secret(struct text name);
bool scrub_tells_of_one(struct text name); /* and is none: tokenTTL, passwordFile */
bool scrub_tells_an_error(struct text t);  /* by its beginning */
/* Returns the name that decides whether the value after `key` is a secret. For "name: event-ttl, value:" that
 * is the flag or well-known variable, for a taint an empty name, otherwise the key itself. `key` lies within
 * `before`. */
struct text scrub_name_of_value(struct text before, struct text key, struct text rest);
/* But for blanks, dashes and a comment's sign. `name` is in `before`. */
bool scrub_first_on_line(struct text before, struct text name);

/* A rule: the rest of the text, from the character looked at; how many bytes of it are to go, 0: none. `keep`
 * of them stay in front of the mark. `before`: what precedes it. */
size_t scrub_named_value(struct text t, struct text before, size_t *keep);  /* NAME: VALUE, NAME=VALUE */
size_t scrub_option_value(struct text t, struct text before, size_t *keep); /* --NAME VALUE */
size_t scrub_pem_key(struct text t, struct text before, size_t *keep);
size_t scrub_base64_key(struct text t, struct text before, size_t *keep);
size_t scrub_hex_key(struct text t, struct text before, size_t *keep);
/* Of a key whose beginning is cut off, as at a journal's first line: where it begins (SIZE_MAX: there is
 * none) and ends. */
size_t scrub_key_tail(struct text t, size_t *ret_end);

#endif
