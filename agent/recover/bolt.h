/* The file that etcd keeps its data in: bbolt's format 2, a B+tree for each bucket, in the byte order of the
 * machine. Reader and writer hold a few pages at a time, so their memory does not grow with the file.
 * Nothing is changed in place. Buckets within buckets are refused: etcd has none. */
#ifndef AGENT_RECOVER_BOLT_H
#define AGENT_RECOVER_BOLT_H

#include "agent/util/macros.h"
#include <stdbool.h>
#include <stdint.h>

struct span { /* borrowed */
        const uint8_t *data;
        size_t size;
};
static inline struct span span_of(const char *text) {
        return (struct span){ (const uint8_t *)text, strlen(text) };
}
/* Byte by byte, the shorter first: the order of keys. */
int span_compare(struct span a, struct span b);
bool span_begins(struct span s, const char *text);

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
/* Called in the order of the keys. Both spans are valid only during the call. A result other than 0 stops the
 * walk and is returned. */
typedef int (*bolt_fn)(void *userdata, struct span key, struct span value);
/* The keys are the names of the buckets, the values are for bolt_walk(). */
int bolt_buckets(const struct bolt *b, bolt_fn fn, void *userdata);
int bolt_walk(const struct bolt *b, struct span bucket, bolt_fn fn, void *userdata);

/* ---- writing: the first failure sticks, and bolt_out_end() returns it ---- */

struct bolt_out;
/* fd: an empty file; borrowed. */
int bolt_out_new(int fd, struct bolt_out **ret);
/* Copies key and value. Keys must ascend. */
void bolt_out_put(struct bolt_out *o, struct span key, struct span value);
/* What was put since the last bucket gets this name. Names come in any order. */
void bolt_out_bucket(struct bolt_out *o, struct span name);
/* Does not sync. 0 or negative errno. */
int bolt_out_end(struct bolt_out *o);
void bolt_out_free(struct bolt_out *o);
DEFINE_CLEANUP(struct bolt_out *, bolt_out_free)

#endif
