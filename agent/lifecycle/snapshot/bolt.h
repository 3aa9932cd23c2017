/* A reader and a writer for etcd's database file: bbolt format 2, with one B+tree per bucket, in the
 * machine's byte order. Both hold only a few pages at a time, so their memory use does not grow with the
 * file. Nothing is modified in place. Nested buckets are rejected, because etcd does not use them. */
#ifndef AGENT_SNAPSHOT_BOLT_H
#define AGENT_SNAPSHOT_BOLT_H

#include "agent/base/util/macros.h"
#include <stdint.h>

struct span { /* borrowed */
        const uint8_t *data;
        size_t size;
};
static inline struct span span_of(const char *text) {
        return (struct span){ (const uint8_t *)text, strlen(text) };
}
/* Compares in key order: byte by byte, with a prefix sorting first. */
int span_compare(struct span a, struct span b);
static inline bool span_is(struct span s, const char *text) {
        return span_compare(s, span_of(text)) == 0;
}
bool span_begins(struct span s, const char *text);
uint64_t span_hash(struct span s); /* FNV-1a */

/* ---- reading: -EBADMSG means that the file is damaged. Any other errno is a failure of the machine ---- */

struct bolt {
        int fd; /* borrowed */
        uint64_t pages;
        uint32_t page_size;
        uint64_t root;
};
/* Tells whether a file that begins with these bytes claims to be a bbolt database. */
bool bolt_has_magic(struct span head);
int bolt_open(int fd, struct bolt *ret);
/* The callback of a walk, called in key order. Both spans are valid only during the call. A result other
 * than 0 stops the walk and is returned. */
typedef int (*bolt_fn)(void *userdata, struct span key, struct span value);
/* Walks the buckets. Each key is a bucket's name, and its value can be passed to bolt_walk(). */
int bolt_buckets(const struct bolt *b, bolt_fn fn, void *userdata);
int bolt_walk(const struct bolt *b, struct span bucket, bolt_fn fn, void *userdata);

/* ---- writing: the first error is remembered, and bolt_out_end() returns it ---- */

struct bolt_out;
/* Creates a writer. `fd` is borrowed and must be an empty file. */
int bolt_out_new(int fd, struct bolt_out **ret);
/* Adds a copy of the key and value. Keys must be in ascending order. */
void bolt_out_put(struct bolt_out *o, struct span key, struct span value);
/* Ends a bucket: it gets this name and all keys added since the previous bucket. Names may come in any
 * order. */
void bolt_out_bucket(struct bolt_out *o, struct span name);
/* Completes the file, but does not sync it. Returns 0 or a negative errno. */
int bolt_out_end(struct bolt_out *o);
void bolt_out_free(struct bolt_out *o);
DEFINE_CLEANUP(struct bolt_out *, bolt_out_free)

#endif
