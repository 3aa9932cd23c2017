#include "agent/lifecycle/snapshot/bolt_priv.h"
#include <errno.h>

enum { PAGE = 4096, FREELIST = 2, MAX_BUCKETS = 64 };
/* The minimum number of elements in a page. bbolt requires two in a branch page; with more, large values
 * waste less page space. */
enum { MIN_ELEMENTS = 4 };
/* More than a page of the smallest elements, plus those that wait for the next page. */
enum { PENDING = PAGE / sizeof(union bolt_element) + 2 * (size_t)MIN_ELEMENTS };

struct item {
        struct span key, value; /* both point into `memory` */
        uint64_t page;          /* of a branch's child */
        uint8_t *memory;
};
/* The items of one level of the tree that are not in a page yet. Level 0 holds the leaves' items. */
struct level {
        struct item v[PENDING];
        size_t n;
};
struct bolt_out {
        int fd, failed;
        uint32_t flags; /* written to each leaf element */
        uint64_t pages;
        struct level levels[BOLT_MAX_DEPTH];
        struct item buckets[MAX_BUCKETS];
        size_t n_buckets;
};

int bolt_out_new(int fd, struct bolt_out **ret) {
        if (!(*ret = calloc(1, sizeof **ret)))
                return -ENOMEM;
        (*ret)->fd = fd;
        (*ret)->pages = FREELIST + 1;
        return 0;
}

static void free_items(struct item *v, size_t n) {
        for (size_t i = 0; i < n; i++) {
                explicit_bzero(v[i].memory, v[i].key.size + v[i].value.size);
                free(v[i].memory);
        }
}

void bolt_out_free(struct bolt_out *o) {
        if (!o)
                return;
        for (size_t i = 0; i < ARRAY_SIZE(o->levels); i++)
                free_items(o->levels[i].v, o->levels[i].n);
        free_items(o->buckets, o->n_buckets);
        free(o);
}

static void fail(struct bolt_out *o, int r) {
        if (!o->failed)
                o->failed = r;
}

static bool copy_item(struct bolt_out *o, struct span key, struct span value, struct item *ret) {
        uint8_t *memory = o->failed ? NULL : malloc(key.size + value.size + 1);

        if (!memory) {
                fail(o, -ENOMEM);
                return false;
        }
        memcpy(memory, key.data, key.size);
        if (value.size)
                memcpy(memory + key.size, value.data, value.size);
        *ret = (struct item){ { memory, key.size }, { memory + key.size, value.size }, 0, memory };
        return true;
}

static void write_at(struct bolt_out *o, uint64_t page, const void *data, size_t size) {
        for (size_t done = 0; done < size && !o->failed;) {
                ssize_t n =
                        pwrite(o->fd, (const char *)data + done, size - done, (off_t)(page * PAGE + done));

                if (n > 0)
                        done += (size_t)n;
                else
                        fail(o, n < 0 ? -errno : -EIO);
        }
}

static size_t size_of(const struct item *x) {
        return sizeof(union bolt_element) + x->key.size + x->value.size;
}

static void fill(uint8_t *page, const struct bolt_page *head, const struct item *v, uint32_t flags) {
        uint8_t *at = mempcpy(page, head, sizeof *head),
                *data = at + head->count * sizeof(union bolt_element);

        for (size_t i = 0; i < head->count; i++) {
                uint32_t to = (uint32_t)(data - at), key = (uint32_t)v[i].key.size;
                union bolt_element x = { .branch = { to, key, v[i].page } };

                if (head->kind == BOLT_LEAF)
                        x = (union bolt_element){ .leaf = { flags, to, key, (uint32_t)v[i].value.size } };
                at = mempcpy(at, &x, sizeof x);
                data = mempcpy(data, v[i].key.data, key);
                if (v[i].value.size)
                        data = mempcpy(data, v[i].value.data, v[i].value.size);
        }
}

/* Writes the first n items of a level as a page, and returns the page's ID. */
static uint64_t write_page(struct bolt_out *o, size_t depth, size_t n) {
        struct bolt_page head = { .id = o->pages,
                                  .kind = depth ? BOLT_BRANCH : BOLT_LEAF,
                                  .count = (uint16_t)n };
        const struct item *v = o->levels[depth].v;
        CLEANUP(freep) uint8_t *page = NULL;
        size_t size = sizeof head, pages;

        for (size_t i = 0; i < n; i++)
                size += size_of(&v[i]);
        pages = (size + PAGE - 1) / PAGE;
        page = size <= INT32_MAX ? calloc(pages, PAGE) : NULL;
        if (!page) {
                fail(o, -ENOMEM);
                return 0;
        }
        head.overflow = (uint32_t)(pages - 1);
        fill(page, &head, v, o->flags);
        write_at(o, head.id, page, pages * PAGE);
        explicit_bzero(page, size);
        o->pages += pages;
        return head.id;
}

/* Returns how many of the n items go into the next page. Never leaves a single item for the last page. */
static size_t fitting(const struct item *v, size_t n) {
        size_t size = sizeof(struct bolt_page), i = 0, room;

        while (i < n && i < MIN_ELEMENTS)
                size += size_of(&v[i++]);
        room = (size + PAGE - 1) / PAGE * PAGE;
        while (i < n && size + size_of(&v[i]) <= room)
                size += size_of(&v[i++]);
        return i + 1 == n ? n : i;
}

static void push(struct bolt_out *o, size_t depth, struct span key, struct span value, uint64_t page);

/* Writes the first n items of a level as a page, which becomes an item of the level above. */
static void flush(struct bolt_out *o, size_t depth, size_t n) {
        struct level *l = &o->levels[depth];

        push(o, depth + 1, l->v[0].key, (struct span){ 0 }, write_page(o, depth, n));
        free_items(l->v, n);
        l->n -= n;
        memmove(l->v, l->v + n, l->n * sizeof *l->v);
}

static void push(struct bolt_out *o, size_t depth, struct span key, struct span value, uint64_t page) {
        struct level *l = &o->levels[depth];
        size_t n;

        if (depth + 1 == ARRAY_SIZE(o->levels))
                fail(o, -E2BIG);
        if (!copy_item(o, key, value, &l->v[l->n]))
                return;
        l->v[l->n++].page = page;
        if ((n = fitting(l->v, l->n)) < l->n)
                flush(o, depth, n);
}

void bolt_out_put(struct bolt_out *o, struct span key, struct span value) {
        const struct level *leaves = &o->levels[0];

        if (leaves->n && span_compare(leaves->v[leaves->n - 1].key, key) >= 0)
                fail(o, -EINVAL);
        push(o, 0, key, value, 0);
}

/* Writes the pending items of each level. Returns the ID of the root. */
static uint64_t end_tree(struct bolt_out *o) {
        size_t depth = 0;
        uint64_t root;

        for (; !o->failed && o->levels[depth + 1].n; depth++)
                flush(o, depth, o->levels[depth].n);
        root = write_page(o, depth, o->levels[depth].n);
        free_items(o->levels[depth].v, o->levels[depth].n);
        o->levels[depth].n = 0;
        return root;
}

void bolt_out_bucket(struct bolt_out *o, struct span name) {
        const struct bolt_bucket head = { .root = end_tree(o) };

        if (o->n_buckets == MAX_BUCKETS)
                fail(o, -E2BIG);
        else if (copy_item(o, name, (struct span){ (const uint8_t *)&head, sizeof head },
                           &o->buckets[o->n_buckets]))
                o->n_buckets++;
}

static int by_name(const void *a, const void *b) {
        return span_compare(((const struct item *)a)->key, ((const struct item *)b)->key);
}

static void write_meta(struct bolt_out *o, uint64_t id, uint64_t root) {
        struct {
                struct bolt_page head;
                struct bolt_meta meta;
        } page = { { .id = id, .kind = BOLT_META },
                   { .magic = BOLT_MAGIC,
                     .version = BOLT_VERSION,
                     .page_size = PAGE,
                     .buckets.root = root,
                     .freelist = FREELIST,
                     .pages = o->pages,
                     .transaction = id } };

        page.meta.sum = bolt_meta_sum(&page.meta);
        write_at(o, id, &page, sizeof page);
}

int bolt_out_end(struct bolt_out *o) {
        const struct bolt_page none_free = { .id = FREELIST, .kind = BOLT_FREELIST };
        uint64_t root;

        qsort(o->buckets, o->n_buckets, sizeof *o->buckets, by_name);
        o->flags = BOLT_IS_BUCKET;
        for (size_t i = 0; i < o->n_buckets; i++)
                bolt_out_put(o, o->buckets[i].key, o->buckets[i].value);
        root = end_tree(o);
        write_at(o, FREELIST, &none_free, sizeof none_free);
        write_meta(o, 0, root);
        write_meta(o, 1, root);
        return o->failed;
}
