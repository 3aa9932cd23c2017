/* A filter that removes members from JSON text while it arrives. Tenants and workers decide how large their
 * objects are, and a parsed object needs up to a hundred times the size of its text. Pure.
 *
 * A field list names the members to keep, separated by blanks. Braces after a name hold the list for that
 * member's value, and a list applies to each element of an array. `*` keeps all other members, except those
 * that are named before it with a `-`:
 *
 *      metadata{name labels{app}} status{conditions{type status}}
 *      metadata{-managedFields *} *
 *
 * Names are compared without decoding escapes. The filter does not validate the text. */
#ifndef AGENT_CLIENTS_KUBE_FILTER_H
#define AGENT_CLIENTS_KUBE_FILTER_H

#include <stddef.h>

/* A position in JSON text. Initialize it with zeros. */
struct kube_scanner {
        size_t depth; /* the number of open objects and arrays */
        bool in_string, escaped;
};
/* Advances by one character. Returns false if the character belongs to a string or ends it. */
bool kube_scan(struct kube_scanner *s, char c);

enum { KUBE_FILTER_DEPTH = 16 }; /* deeper members are kept */

struct kube_filter {
        struct kube_scanner at;
        struct kube_filter_level {
                const char *members; /* the list for an open object or array; NULL: keep all */
                const char *value;   /* the list for its current value */
        } levels[KUBE_FILTER_DEPTH];
        size_t name_offset;   /* of the last string in the output */
        size_t dropped_depth; /* of the member that is being dropped, or 0 */
};

/* Returns a filter for one document. It borrows the list, which must be well-formed. */
struct kube_filter kube_filter_begin(const char *fields);
/* Filters the next `n` bytes. `out` has `size` bytes of earlier output, and room for `n` more. Returns the
 * new size, which may be smaller. */
size_t kube_filter_feed(struct kube_filter *f, const char *data, size_t n, char *out, size_t size);

#endif
