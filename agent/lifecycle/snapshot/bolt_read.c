#include "agent/lifecycle/snapshot/bolt_priv.h"
#include <errno.h>
#include <sys/stat.h>

enum { MIN_PAGE = 512, MAX_PAGE = 65536 };
/* A node holds about four values at most, and etcd limits a value to a few megabytes. */
enum { MAX_NODE = 256 << 20 };

int span_compare(struct span a, struct span b) {
        size_t n = a.size < b.size ? a.size : b.size;
        int r = n ? memcmp(a.data, b.data, n) : 0;

        return r ? r : (a.size > b.size) - (a.size < b.size);
}

bool span_begins(struct span s, const char *text) {
        return s.size >= strlen(text) && !memcmp(s.data, text, strlen(text));
}

static bool cut(struct span s, uint64_t at, uint64_t size, struct span *ret) {
        if (at > s.size || size > s.size - at)
                return false;
        *ret = (struct span){ s.data + at, (size_t)size };
        return true;
}

/* Copies a structure out of a span, because a page inside a value is not aligned. */
static bool copy(struct span s, uint64_t at, void *to, size_t size) {
        if (!cut(s, at, size, &s))
                return false;
        memcpy(to, s.data, size);
        return true;
}

uint64_t span_hash(struct span s) {
        uint64_t sum = UINT64_C(14695981039346656037);

        for (size_t i = 0; i < s.size; i++)
                sum = (sum ^ s.data[i]) * UINT64_C(1099511628211);
        return sum;
}

uint64_t bolt_meta_sum(const struct bolt_meta *m) {
        return span_hash((struct span){ (const uint8_t *)m, offsetof(struct bolt_meta, sum) });
}

bool bolt_has_magic(struct span head) {
        uint32_t magic;

        return copy(head, sizeof(struct bolt_page), &magic, sizeof magic) && magic == BOLT_MAGIC;
}

static int read_at(int fd, uint64_t at, void *to, size_t size) {
        ssize_t n = pread(fd, to, size, (off_t)at);

        return n < 0 ? -errno : (size_t)n < size ? -EBADMSG : 0;
}

static int read_meta(int fd, uint32_t at, struct bolt_meta *m) {
        int r = read_at(fd, at + sizeof(struct bolt_page), m, sizeof *m);

        if (r < 0)
                return r;
        if (m->magic != BOLT_MAGIC || m->version != BOLT_VERSION || m->sum != bolt_meta_sum(m))
                return -EBADMSG;
        return m->page_size >= MIN_PAGE && (at == 0 || at == m->page_size) ? 0 : -EBADMSG;
}

/* Tries every page size, because a power failure may have torn the first meta page, which gives the
 * position of the second one. */
int bolt_open(int fd, struct bolt *ret) {
        struct bolt_meta m = { 0 }, next;
        bool found = false;
        struct stat st;

        for (uint32_t at = 0; at <= MAX_PAGE; at = at ? 2 * at : MIN_PAGE) {
                int r = read_meta(fd, at, &next);

                if (r < 0 && r != -EBADMSG)
                        return r;
                if (r == 0 && (!found || (at == m.page_size && next.transaction > m.transaction))) {
                        m = next;
                        found = true;
                }
        }
        if (fstat(fd, &st) < 0)
                return -errno;
        if (!found || m.pages > (uint64_t)st.st_size / m.page_size)
                return -EBADMSG;
        *ret = (struct bolt){ fd, m.pages, m.page_size, m.buckets.root };
        return 0;
}

struct walk {
        const struct bolt *bolt;
        bolt_fn fn;
        void *userdata;
        uint32_t flags; /* expected in each leaf element */
        uint64_t seen;  /* pages visited; a valid tree contains each page only once */
        size_t last_size;
        uint8_t last[BOLT_MAX_KEY];
};

static int walk_id(struct walk *w, uint64_t id, unsigned depth);

static int visit(struct walk *w, struct span page, uint64_t at, const union bolt_element *x) {
        struct span key, value;

        at += x->leaf.at;
        if (x->leaf.flags != w->flags || !cut(page, at, x->leaf.key_size, &key) ||
            !cut(page, at + key.size, x->leaf.value_size, &value) || key.size > sizeof w->last ||
            span_compare((struct span){ w->last, w->last_size }, key) >= 0)
                return -EBADMSG;
        memcpy(w->last, key.data, key.size);
        w->last_size = key.size;
        return w->fn(w->userdata, key, value);
}

static int walk_page(struct walk *w, struct span page, unsigned depth) {
        struct bolt_page head;
        union bolt_element x;
        int r = 0;

        if (!copy(page, 0, &head, sizeof head) ||
            (head.kind != BOLT_LEAF && (head.kind != BOLT_BRANCH || !head.count)))
                return -EBADMSG;
        for (uint64_t i = 0, at = sizeof head; i < head.count && r == 0; i++, at += sizeof x) {
                if (!copy(page, at, &x, sizeof x))
                        return -EBADMSG;
                r = head.kind == BOLT_LEAF ? visit(w, page, at, &x) : walk_id(w, x.branch.page, depth + 1);
        }
        return r;
}

static int walk_id(struct walk *w, uint64_t id, unsigned depth) {
        const struct bolt *b = w->bolt;
        CLEANUP(freep) uint8_t *node = NULL;
        struct bolt_page head;
        uint64_t pages, size;
        int r;

        if (depth > BOLT_MAX_DEPTH || id >= b->pages)
                return -EBADMSG;
        if ((r = read_at(b->fd, id * b->page_size, &head, sizeof head)) < 0)
                return r;
        pages = (uint64_t)head.overflow + 1;
        size = pages * b->page_size;
        w->seen += pages;
        if (head.id != id || pages > b->pages - id || w->seen > b->pages || size > MAX_NODE)
                return -EBADMSG;
        if (!(node = malloc(size)))
                return -ENOMEM;
        if ((r = read_at(b->fd, id * b->page_size, node, size)) == 0)
                r = walk_page(w, (struct span){ node, size }, depth);
        explicit_bzero(node, size);
        return r;
}

int bolt_buckets(const struct bolt *b, bolt_fn fn, void *userdata) {
        struct walk w = { .bolt = b, .fn = fn, .userdata = userdata, .flags = BOLT_IS_BUCKET };

        return walk_id(&w, b->root, 0);
}

int bolt_walk(const struct bolt *b, struct span bucket, bolt_fn fn, void *userdata) {
        struct walk w = { .bolt = b, .fn = fn, .userdata = userdata };
        struct bolt_bucket head;

        if (!copy(bucket, 0, &head, sizeof head))
                return -EBADMSG;
        if (head.root)
                return walk_id(&w, head.root, 0);
        return walk_page(&w, (struct span){ bucket.data + sizeof head, bucket.size - sizeof head }, 0);
}
