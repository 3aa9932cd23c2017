#include "agent/diagnostics/logs/batch.h"
#include <errno.h>

struct log_entry {
        struct log_line line;
        uint64_t number;
        bool copy;
        char text[];
};

static int compare_entries(const void *left, const void *right) {
        const struct log_entry *a = *(struct log_entry *const *)left, *b = *(struct log_entry *const *)right;

        if (a->line.time_ns != b->line.time_ns)
                return a->line.time_ns < b->line.time_ns ? -1 : 1;
        return a->number < b->number ? -1 : a->number > b->number;
}

static void drop(struct log_batch *b, struct log_entry *entry) {
        b->bytes -= sizeof *entry + entry->line.size;
        free(entry);
}

/* Tells whether one of the first n entries is the original of a copy. Originals are added first. */
static bool has_original(const struct log_batch *b, size_t n, const struct log_line *copy) {
        for (; n > 0 && b->v[n - 1]->line.time_ns == copy->time_ns; n--) {
                const struct log_line *l = &b->v[n - 1]->line;

                if (!b->v[n - 1]->copy && l->component == copy->component && l->size == copy->size &&
                    !memcmp(l->text, copy->text, l->size))
                        return true;
        }
        return false;
}

void log_batch_sort(struct log_batch *b) {
        size_t n = 0;

        if (b->n > 1)
                qsort(b->v, b->n, sizeof(struct log_entry *), compare_entries);
        for (size_t i = 0; i < b->n; i++)
                if (b->v[i]->copy && has_original(b, n, &b->v[i]->line))
                        drop(b, b->v[i]);
                else
                        b->v[n++] = b->v[i];
        b->n = n;
}

static void drop_later_half(struct log_batch *b) {
        log_batch_sort(b);
        b->query.until_ns = b->v[b->n / 2]->line.time_ns + 1;
        while (b->v[b->n - 1]->line.time_ns >= b->query.until_ns)
                drop(b, b->v[--b->n]);
        if (b->bytes > b->limit / 4 * 3) /* lines with one timestamp cannot be divided between batches */
                b->limit = b->bytes / 2 * 3;
}

int log_batch_add(struct log_batch *b, const struct log_line *line, bool copy) {
        struct log_entry *entry;

        if (line->time_ns < b->query.since_ns || line->time_ns >= b->query.until_ns ||
            (*b->query.grep && !log_query_finds(&b->query, line->text, line->size)))
                return 0;
        if (b->n == b->allocated) {
                struct log_entry **v = reallocarray(b->v, b->n * 2 + 1024, sizeof(struct log_entry *));

                if (!v)
                        return -ENOMEM;
                b->v = v, b->allocated = b->n * 2 + 1024;
        }
        if (!(entry = malloc(sizeof *entry + line->size)))
                return -ENOMEM;
        entry->line = (struct log_line){ line->time_ns, line->component, entry->text, line->size };
        entry->number = b->added++;
        entry->copy = copy;
        memcpy(entry->text, line->text, line->size);
        b->v[b->n++] = entry;
        b->bytes += sizeof *entry + line->size;
        if (b->bytes > b->limit)
                drop_later_half(b);
        return 0;
}

const struct log_line *log_batch_line(const struct log_batch *b, size_t i) {
        return &b->v[i]->line;
}

void log_batch_clear(struct log_batch *b) {
        while (b->n > 0)
                drop(b, b->v[--b->n]);
        free(TAKE_PTR(b->v));
        b->allocated = 0;
}
