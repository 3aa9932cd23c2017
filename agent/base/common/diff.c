#include "agent/base/common/diff.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/scrub.h"
#include "agent/base/util/macros.h"
#include <stdint.h>

enum { MAX_CELLS = 4000000 };

struct line {
        const char *s;
        size_t n;
        const char *shown; /* the line without secrets, up to a newline or NUL; NULL: out of memory */
};

static const char *next_line(const char *s) {
        s = s ? strchr(s, '\n') : NULL;
        return s ? s + 1 : NULL;
}

/* Scrubs the text as a whole, because the lines above a value determine whether it is a secret. */
static char *without_secrets(const char *text) {
        char *shown;
        size_t size;

        return scrub_lines(text, strlen(text), &shown, &size) < 0 ? NULL : shown;
}

static size_t split(const char *text, const char *shown, struct line **ret) {
        size_t n = 0, have = 0;
        struct line *v = NULL;

        for (const char *s = text; *s;) {
                size_t len = strcspn(s, "\n");

                if (n == have) {
                        struct line *more = realloc(v, (have = have ? have * 2 : 64) * sizeof *v);

                        if (!more)
                                break;
                        v = more;
                }
                v[n++] = (struct line){ s, len, shown };
                shown = next_line(shown);
                s += len + (s[len] == '\n');
        }
        *ret = v;
        return n;
}

static bool same(const struct line *a, const struct line *b) {
        return a->n == b->n && !memcmp(a->s, b->s, a->n);
}

static void put(FILE *out, const char *indent, char sign, unsigned number, const struct line *l) {
        CLEANUP(freep) char *shown = l->shown ? strndup(l->shown, strcspn(l->shown, "\n")) : NULL;

        fprintf(out, "%s%c%4u: ", indent, sign, number);
        clean_print(out, shown ? shown : "(not shown: out of memory)", true);
        putc('\n', out);
}

/* The lines of one text, without the prefix and suffix that both texts share. */
struct part {
        const struct line *v; /* NULL if the text has no lines */
        size_t n;
};

/* Computes the table of the longest common subsequence: cell (i, j) holds its length for the lines from i
 * and from j on. Returns NULL if there are too many lines, or none. */
static uint32_t *common(const struct part *a, const struct part *b) {
        size_t w = b->n + 1;
        uint32_t *lcs = NULL;

        if (a->n && b->n && (a->n + 1) * w <= MAX_CELLS)
                lcs = calloc((a->n + 1) * w, sizeof *lcs);
        for (size_t i = lcs ? a->n : 0; i-- > 0;)
                for (size_t j = b->n; j-- > 0;) {
                        uint32_t down = lcs[(i + 1) * w + j], right = lcs[i * w + j + 1];

                        lcs[i * w + j] = same(&a->v[i], &b->v[j]) ? lcs[(i + 1) * w + j + 1] + 1
                                         : down > right           ? down
                                                                  : right;
                }
        return lcs;
}

static void middle(FILE *out, const char *indent, size_t from, const struct part *old,
                   const struct part *new) {
        const struct line *a = old->v, *b = new->v;
        size_t i = 0, j = 0, n = old->n, m = new->n, w = m + 1;
        CLEANUP(freep) uint32_t *lcs = common(old, new);

        while (lcs && i < n && j < m) {
                if (same(&a[i], &b[j]))
                        i++, j++;
                else if (lcs[(i + 1) * w + j] >= lcs[i * w + j + 1]) {
                        put(out, indent, '-', (unsigned)(from + i + 1), &a[i]);
                        i++;
                } else {
                        put(out, indent, '+', (unsigned)(from + j + 1), &b[j]);
                        j++;
                }
        }
        for (; i < n; i++)
                put(out, indent, '-', (unsigned)(from + i + 1), &a[i]);
        for (; j < m; j++)
                put(out, indent, '+', (unsigned)(from + j + 1), &b[j]);
}

void diff_print(FILE *out, const char *indent, const char *old, const char *new) {
        CLEANUP(freep) struct line *a = NULL;
        CLEANUP(freep) struct line *b = NULL;
        CLEANUP(freep) char *old_shown = without_secrets(old), *new_shown = without_secrets(new);
        size_t n = split(old, old_shown, &a), m = split(new, new_shown, &b), head = 0;

        while (head < n && head < m && same(&a[head], &b[head]))
                head++;
        while (n > head && m > head && same(&a[n - 1], &b[m - 1]))
                n--, m--;
        if (n > head || m > head)
                middle(out, indent, head, &(struct part){ a ? a + head : a, n - head },
                       &(struct part){ b ? b + head : b, m - head });
}
