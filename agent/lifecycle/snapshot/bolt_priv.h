/* The on-disk layout of bbolt's pages. */
#ifndef AGENT_SNAPSHOT_BOLT_PRIV_H
#define AGENT_SNAPSHOT_BOLT_PRIV_H

#include "agent/lifecycle/snapshot/bolt.h"

constexpr uint32_t BOLT_MAGIC = 0xed0cdaed;
enum { BOLT_VERSION = 2, BOLT_IS_BUCKET = 1, BOLT_MAX_KEY = 32768, BOLT_MAX_DEPTH = 32 };
enum bolt_kind { BOLT_BRANCH = 1, BOLT_LEAF = 2, BOLT_META = 4, BOLT_FREELIST = 16 };

struct bolt_page { /* followed by `count` elements, then their keys and values */
        uint64_t id;
        uint16_t kind, count;
        uint32_t overflow; /* number of additional pages that belong to this one */
};
union bolt_element { /* `at` is the offset from the element to its key; the value follows the key */
        struct {
                uint32_t flags, at, key_size, value_size;
        } leaf;
        struct {
                uint32_t at, key_size;
                uint64_t page;
        } branch;
};
struct bolt_bucket {
        uint64_t root; /* 0: an inline bucket, whose only page follows directly */
        uint64_t sequence;
};
struct bolt_meta { /* in pages 0 and 1; the valid one with the later transaction is used */
        uint32_t magic, version, page_size, flags;
        struct bolt_bucket buckets;
        uint64_t freelist, pages, transaction, sum;
};
uint64_t bolt_meta_sum(const struct bolt_meta *m);

#endif
