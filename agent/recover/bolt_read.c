#include "agent/recover/bolt_priv.h"
#include <errno.h>

enum { MIN_PAGE = 512, MAX_PAGE = 65536, MAX_DEPTH = 32 };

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

/* A copy: a page within a value is not aligned. */
static bool copy(struct span s, uint64_t at, void *to, size_t size) {
        if (!cut(s, at, size, &s))
                return false;
        memcpy(to, s.data, size);
        return true;
}

uint64_t bolt_meta_sum(const struct bolt_meta *m) {
        uint64_t sum = UINT64_C(14695981039346656037); /* FNV-1a */

        for (size_t i = 0; i < offsetof(struct bolt_meta, sum); i++)
                sum = (sum ^ ((const uint8_t *)m)[i]) * UINT64_C(1099511628211);
        return sum;
}

static bool meta_at(struct span file, uint32_t at, struct bolt_meta *m) {
        return copy(file, at + sizeof(struct bolt_page), m, sizeof *m) && m->magic == BOLT_MAGIC &&
               m->version == BOLT_VERSION && m->sum == bolt_meta_sum(m) && m->page_size >= MIN_PAGE &&
               (at == 0 || at == m->page_size);
}

/* A power cut may have torn the first one, which tells where the second one is. */
int bolt_open(struct span file, struct bolt *ret) {
        struct bolt_meta m, second;
        bool found = meta_at(file, 0, &m);

        for (uint32_t at = MIN_PAGE; at <= MAX_PAGE; at *= 2)
                if (meta_at(file, at, &second) &&
                    (!found || (at == m.page_size && second.transaction > m.transaction))) {
                        m = second;
                        found = true;
                }
        if (!found || m.pages > file.size / m.page_size)
                return -EBADMSG;
        *ret = (struct bolt){ { file.data, (size_t)(m.pages * m.page_size) }, m.page_size, m.buckets.root };
        return 0;
}

struct walk {
        const struct bolt *bolt;
        bolt_fn fn;
        void *userdata;
        uint32_t flags; /* of each leaf's element */
        struct span last;
        uint64_t seen; /* bytes: a tree has each page once */
};

static int walk_id(struct walk *w, uint64_t id, unsigned depth);

static int visit(struct walk *w, struct span page, uint64_t at, const union bolt_element *x) {
        struct span key, value;

        at += x->leaf.at;
        if (x->leaf.flags != w->flags || !cut(page, at, x->leaf.key_size, &key) ||
            !cut(page, at + key.size, x->leaf.value_size, &value) || span_compare(w->last, key) >= 0)
                return -EBADMSG;
        w->last = key;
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
        struct bolt_page head;
        struct span page;

        if (depth > MAX_DEPTH || id >= b->file.size / b->page_size ||
            !copy(b->file, id * b->page_size, &head, sizeof head) || head.id != id ||
            !cut(b->file, id * b->page_size, ((uint64_t)head.overflow + 1) * b->page_size, &page))
                return -EBADMSG;
        w->seen += page.size;
        return w->seen > b->file.size ? -EBADMSG : walk_page(w, page, depth);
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
