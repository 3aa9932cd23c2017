#include "agent/lifecycle/snapshot/pages.h"
#include "agent/base/clients/pb.h"
#include "agent/base/util/file.h"
#include "agent/lifecycle/snapshot/bolt_priv.h"
#include <errno.h>
#include <sys/param.h>

enum { MIN_PAGE = 512, MAX_PAGE = 65536, MAX_NODE = 64 << 20, MAX_OUTCOMES = 255 };
enum { REVISION_SIZE = 17, KV_KEY = 1, KV_VALUE = 5 }; /* see agent/lifecycle/recover/database_priv.h */

struct record {
        uint64_t name;   /* a hash of the etcd key */
        uint32_t order;  /* its position in the bucket "key", from 1; 0: its page is not in use */
        uint8_t outcome; /* an index into `outcomes`; 0: readable, or a deletion */
};
struct child {
        uint64_t page;
        bool has_keys; /* it is the root of the bucket "key" */
};
struct node { /* a page that looks like the first of a node. It may be free, or lie within another node */
        uint32_t first_child, n_children, first_record, n_records;
        bool valid, foreign, visited; /* foreign: it has an entry that the bucket "key" cannot have */
};
struct snapshot_pages {
        const struct decrypt_keys *keys;
        struct bolt_meta meta; /* a page size of 0: not read yet */
        bool damaged;
        uint8_t *window; /* window[start] begins the page n_nodes */
        size_t start, end, room;
        struct node *nodes;
        struct child *children;
        struct record *records;
        size_t n_nodes, n_children, n_records;
        struct decrypt_finding outcomes[MAX_OUTCOMES + 1];
        size_t n_outcomes;
        uint32_t order;
        bool has_keys, has_findings;
};

/* Makes room for one more element. The capacity is the next power of two. */
#define GROW(v, n) ((n) < UINT32_MAX && (((n) & ((n) - 1)) || ARRAY_RESIZE((v), (n) ? 2 * (n) : 1)))

int snapshot_pages_new(const struct decrypt_keys *keys, struct snapshot_pages **ret) {
        if (!(*ret = calloc(1, sizeof **ret)))
                return -ENOMEM;
        (*ret)->keys = keys;
        return 0;
}

void snapshot_pages_free(struct snapshot_pages *p) {
        if (!p)
                return;
        secret_free_bytes(p->window, p->room);
        free(p->nodes);
        free(p->children);
        free(p->records);
        free(p);
}

/* ---- one node. These functions return -EBADMSG if the bytes are not a node ---- */

/* Too many different keys share the last outcome, which then is a failure if any of them is. */
static uint8_t find_outcome(struct snapshot_pages *p, enum decrypt_result result, const char *key) {
        size_t i = 1;

        while (i <= p->n_outcomes &&
               (p->outcomes[i].result != result || strcmp(p->outcomes[i].key, key) != 0))
                i++;
        if (i <= p->n_outcomes)
                return (uint8_t)i;
        if (p->n_outcomes < MAX_OUTCOMES)
                p->n_outcomes++;
        if (result > p->outcomes[p->n_outcomes].result) {
                p->outcomes[p->n_outcomes].result = result;
                snprintf(p->outcomes[p->n_outcomes].key, DECRYPT_KEY_NAME, "%s", key);
        }
        return (uint8_t)p->n_outcomes;
}

static int add_record(struct snapshot_pages *p, struct node *n, struct span revision, struct span stored) {
        struct pb_in in = pb_in(stored.data, stored.size);
        enum decrypt_result result = DECRYPT_READABLE;
        struct span name = { 0 }, value = { 0 };
        char key[DECRYPT_KEY_NAME];
        struct pb_value v;
        int r = -EBADMSG;

        if (revision.size >= REVISION_SIZE && revision.size <= REVISION_SIZE + 1 && revision.data[8] == '_')
                while ((r = pb_next(&in, &v)) > 0)
                        if (v.is_data && (v.field == KV_KEY || v.field == KV_VALUE))
                                *(v.field == KV_KEY ? &name : &value) = (struct span){ v.data, v.size };
        n->foreign |= r < 0;
        if (r < 0)
                return 0;
        if (!GROW(p->records, p->n_records))
                return -ENOMEM;
        if (revision.size == REVISION_SIZE && name.size && !span_begins(name, "/triarch/"))
                result = decrypt_try(p->keys, name, value, key);
        p->records[p->n_records++] =
                (struct record){ .name = span_hash(name),
                                 .outcome = result == DECRYPT_READABLE ? 0 : find_outcome(p, result, key) };
        return 0;
}

static int add_child(struct snapshot_pages *p, uint64_t page, bool has_keys) {
        if (!GROW(p->children, p->n_children))
                return -ENOMEM;
        p->children[p->n_children++] = (struct child){ page, has_keys };
        return 0;
}

static int parse(struct snapshot_pages *p, struct node *n, struct span page, bool is_inline);

/* A small bucket is stored within its parent. For the bucket "key", a child with the page 0 then stands for
 * the records of the parent. */
static int add_bucket(struct snapshot_pages *p, struct node *n, struct span name, struct span value) {
        const bool has_keys = span_is(name, "key");
        struct bolt_bucket head;
        int r;

        if (value.size < sizeof head)
                return -EBADMSG;
        memcpy(&head, value.data, sizeof head);
        if (!head.root && !has_keys)
                return 0;
        if ((r = add_child(p, head.root, has_keys)) < 0 || head.root)
                return r;
        return parse(p, n, (struct span){ value.data + sizeof head, value.size - sizeof head }, true);
}

/* bbolt stores the entries in order. Requiring that bounds the work for a page that only looks like a node.
 */
static int parse(struct snapshot_pages *p, struct node *n, struct span page, bool is_inline) {
        struct bolt_page head;
        union bolt_element x;
        uint64_t used;
        int r = 0;

        if (page.size < sizeof head)
                return -EBADMSG;
        memcpy(&head, page.data, sizeof head);
        used = sizeof head + head.count * sizeof x;
        if (used > page.size || (head.kind != BOLT_LEAF && (is_inline || !head.count)))
                return -EBADMSG;
        for (size_t i = 0, at = sizeof head; i < head.count && r == 0; i++, at += sizeof x) {
                struct span key, value;

                memcpy(&x, page.data + at, sizeof x);
                if (head.kind == BOLT_BRANCH) {
                        r = x.branch.page ? add_child(p, x.branch.page, false) : -EBADMSG;
                        continue;
                }
                if ((uint64_t)at + x.leaf.at < used)
                        return -EBADMSG;
                used = (uint64_t)at + x.leaf.at + x.leaf.key_size + x.leaf.value_size;
                if (used > page.size || (x.leaf.flags && is_inline))
                        return -EBADMSG;
                key = (struct span){ page.data + at + x.leaf.at, x.leaf.key_size };
                value = (struct span){ key.data + key.size, x.leaf.value_size };
                r = x.leaf.flags ? add_bucket(p, n, key, value) : add_record(p, n, key, value);
        }
        return r;
}

/* ---- the stream ---- */

/* Adds the next page. `bytes` is the node that begins there, or empty. */
static int add_node(struct snapshot_pages *p, struct span bytes) {
        struct node n = { .first_child = (uint32_t)p->n_children, .first_record = (uint32_t)p->n_records };
        const int r = parse(p, &n, bytes, false);

        if (r == -ENOMEM || !GROW(p->nodes, p->n_nodes))
                return -ENOMEM;
        n.valid = r == 0;
        n.n_children = (uint32_t)p->n_children - n.first_child;
        n.n_records = (uint32_t)p->n_records - n.first_record;
        p->nodes[p->n_nodes++] = n;
        return 0;
}

static bool read_meta(const struct snapshot_pages *p, size_t at, struct bolt_meta *ret) {
        if (p->end < at + sizeof(struct bolt_page) + sizeof *ret)
                return false;
        memcpy(ret, p->window + at + sizeof(struct bolt_page), sizeof *ret);
        return ret->magic == BOLT_MAGIC && ret->version == BOLT_VERSION && ret->sum == bolt_meta_sum(ret) &&
               ret->page_size >= MIN_PAGE && ret->page_size <= MAX_PAGE;
}

/* etcd writes both meta pages for the snapshot, so the first cannot be torn. */
static void read_metas(struct snapshot_pages *p) {
        struct bolt_meta second;

        p->damaged = !read_meta(p, 0, &p->meta);
        if (!p->damaged && read_meta(p, p->meta.page_size, &second) &&
            second.page_size == p->meta.page_size && second.transaction > p->meta.transaction)
                p->meta = second;
}

/* Advances by one page even after a longer node, because a free node may overlap nodes that are in use. */
static int take_pages(struct snapshot_pages *p, bool at_end) {
        if (!p->meta.page_size && !p->damaged) {
                if (p->end < 2 * (size_t)MAX_PAGE && !at_end)
                        return 0;
                read_metas(p);
        }
        while (!p->damaged && p->end - p->start >= p->meta.page_size) {
                struct bolt_page head;
                uint64_t size;

                memcpy(&head, p->window + p->start, sizeof head);
                size = ((uint64_t)head.overflow + 1) * p->meta.page_size;
                if (head.id != p->n_nodes || (head.kind != BOLT_LEAF && head.kind != BOLT_BRANCH) ||
                    size > MAX_NODE)
                        size = 0;
                if (size > p->end - p->start && !at_end)
                        break;
                if (add_node(p, (struct span){ p->window + p->start, size > p->end - p->start ? 0 : size }) <
                    0)
                        return -ENOMEM;
                p->start += p->meta.page_size;
        }
        return 0;
}

/* Avoids realloc(), which would leave Secrets in freed memory. */
static int make_room(struct snapshot_pages *p, size_t size) {
        const size_t kept = p->end - p->start, room = MAX(p->room, (kept + size) * 3 / 2);
        uint8_t *window = room > p->room ? malloc(room) : p->window;

        if (!window)
                return -ENOMEM;
        if (kept)
                memmove(window, p->window + p->start, kept);
        if (window != p->window)
                secret_free_bytes(p->window, p->room);
        p->window = window;
        p->room = room;
        p->start = 0;
        p->end = kept;
        return 0;
}

int snapshot_pages_feed(struct snapshot_pages *p, const void *data, size_t size) {
        if (p->damaged || !size)
                return 0;
        if (size > p->room - p->end && make_room(p, size) < 0)
                return -ENOMEM;
        memcpy(p->window + p->end, data, size);
        p->end += size;
        return take_pages(p, false);
}

/* ---- the tree ---- */

static bool number_records(struct snapshot_pages *p, const struct node *n) {
        p->has_keys = true;
        for (size_t i = n->first_record; i < (size_t)n->first_record + n->n_records; i++) {
                p->records[i].order = ++p->order;
                p->has_findings |= p->records[i].outcome != 0;
        }
        return !n->foreign;
}

static bool visit(struct snapshot_pages *p, uint64_t page, bool has_keys, unsigned depth) {
        struct node *n = page < MIN(p->n_nodes, p->meta.pages) ? &p->nodes[page] : NULL;

        if (!n || !n->valid || n->visited || depth > BOLT_MAX_DEPTH)
                return false;
        n->visited = true;
        for (size_t i = n->first_child; i < (size_t)n->first_child + n->n_children; i++) {
                const struct child *c = &p->children[i];

                if (c->page ? !visit(p, c->page, has_keys || c->has_keys, depth + 1) : !number_records(p, n))
                        return false;
        }
        return !has_keys || number_records(p, n);
}

static int by_name_and_order(const void *a, const void *b) {
        const struct record *x = a, *y = b;

        return x->name != y->name ? (x->name > y->name) - (x->name < y->name)
                                  : (x->order > y->order) - (x->order < y->order);
}

int snapshot_pages_end(struct snapshot_pages *p, struct decrypt_report *ret) {
        *ret = (struct decrypt_report){ 0 };
        if (take_pages(p, true) < 0)
                return -ENOMEM;
        if (p->damaged || p->meta.pages > p->n_nodes || !visit(p, p->meta.buckets.root, false, 0) ||
            !p->has_keys)
                return -EBADMSG;
        if (!p->has_findings)
                return 0;
        qsort(p->records, p->n_records, sizeof *p->records, by_name_and_order);
        for (const struct record *r = p->records, *end = r + p->n_records; r < end; r++)
                if (r->order && (r + 1 == end || r[1].name != r->name))
                        decrypt_report_add(ret, p->outcomes[r->outcome].result, p->outcomes[r->outcome].key);
        return 0;
}
