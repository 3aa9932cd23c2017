#include "agent/recover/bolt_priv.h"
#include <errno.h>

enum { PAGE = 4096, FREELIST = 2, MAX_BUCKETS = 64 };
/* Elements of a page. bbolt needs two of a branch; with more, large values leave less of their pages empty.
 */
enum { LEAST = 4 };

struct item {
        struct span key, value;
        uint64_t page; /* of a branch's child */
};
struct bucket {
        struct span name;
        struct bolt_bucket head;
};
struct bolt_out {
        int fd, failed;
        uint64_t pages;
        struct item *v;
        size_t n, room;
        struct bucket buckets[MAX_BUCKETS];
        size_t n_buckets;
};

int bolt_out_new(int fd, struct bolt_out **ret) {
        if (!(*ret = malloc(sizeof **ret)))
                return -ENOMEM;
        **ret = (struct bolt_out){ .fd = fd, .pages = FREELIST + 1 };
        return 0;
}

void bolt_out_free(struct bolt_out *o) {
        if (o)
                free(o->v);
        free(o);
}

static void fail(struct bolt_out *o, int r) {
        if (!o->failed)
                o->failed = r;
}

void bolt_out_put(struct bolt_out *o, struct span key, struct span value) {
        if (o->n && span_compare(o->v[o->n - 1].key, key) >= 0)
                fail(o, -EINVAL);
        if (!o->failed && o->n == o->room) {
                struct item *v = reallocarray(o->v, o->room = 2 * o->room + 64, sizeof *v);

                if (v)
                        o->v = v;
                else
                        fail(o, -ENOMEM);
        }
        if (!o->failed)
                o->v[o->n++] = (struct item){ key, value, 0 };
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

/* Returns its id. */
static uint64_t write_page(struct bolt_out *o, enum bolt_kind kind, uint32_t flags, const struct item *v,
                           size_t n) {
        struct bolt_page head = { .id = o->pages, .kind = (uint16_t)kind, .count = (uint16_t)n };
        CLEANUP(freep) uint8_t *page = NULL;
        size_t size = sizeof head, pages;

        for (size_t i = 0; i < n; i++)
                size += size_of(&v[i]);
        pages = (size + PAGE - 1) / PAGE;
        if (size > INT32_MAX || !(page = calloc(pages, PAGE))) {
                fail(o, -ENOMEM);
                return 0;
        }
        head.overflow = (uint32_t)(pages - 1);
        fill(page, &head, v, flags);
        write_at(o, head.id, page, pages * PAGE);
        explicit_bzero(page, size);
        o->pages += pages;
        return head.id;
}

/* How many of the n go into the next page. None is left alone for the last. */
static size_t fitting(const struct item *v, size_t n) {
        size_t size = sizeof(struct bolt_page), i = 0, room;

        while (i < n && i < LEAST)
                size += size_of(&v[i++]);
        room = (size + PAGE - 1) / PAGE * PAGE;
        while (i < n && size + size_of(&v[i]) <= room)
                size += size_of(&v[i++]);
        return i + 1 == n ? n : i;
}

/* The items become pages, and these the items of the level above. */
static void write_level(struct bolt_out *o, enum bolt_kind kind, uint32_t flags) {
        size_t above = 0;

        for (size_t i = 0, n; i < o->n; i += n) {
                struct item parent = { .key = o->v[i].key };

                n = fitting(o->v + i, o->n - i);
                parent.page = write_page(o, kind, flags, o->v + i, n);
                o->v[above++] = parent;
        }
        o->n = above;
}

/* Returns the id of its root. */
static uint64_t write_tree(struct bolt_out *o, uint32_t flags) {
        if (!o->n)
                return write_page(o, BOLT_LEAF, flags, NULL, 0);
        write_level(o, BOLT_LEAF, flags);
        while (o->n > 1)
                write_level(o, BOLT_BRANCH, 0);
        o->n = 0;
        return o->v[0].page;
}

void bolt_out_bucket(struct bolt_out *o, struct span name) {
        uint64_t root = write_tree(o, 0);

        if (o->n_buckets == MAX_BUCKETS)
                fail(o, -E2BIG);
        else
                o->buckets[o->n_buckets++] = (struct bucket){ name, { .root = root } };
}

static int by_name(const void *a, const void *b) {
        return span_compare(((const struct bucket *)a)->name, ((const struct bucket *)b)->name);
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
        for (const struct bucket *b = o->buckets; b < o->buckets + o->n_buckets; b++)
                bolt_out_put(o, b->name, (struct span){ (const uint8_t *)&b->head, sizeof b->head });
        root = write_tree(o, BOLT_IS_BUCKET);
        write_at(o, FREELIST, &none_free, sizeof none_free);
        write_meta(o, 0, root);
        write_meta(o, 1, root);
        return o->failed;
}
