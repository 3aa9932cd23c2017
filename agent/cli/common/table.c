#include "agent/cli/common/table.h"
#include "agent/base/util/utf8.h"
#include <assert.h>
#include <locale.h>
#include <sys/param.h>
#include <wchar.h>

enum { GAP = 2, KUBEADM_GAP = 3, KUBEADM_WIDTH_MIN = 7 };

static char *sanitize(const char *text) {
        char *clean = NULL;
        size_t size;
        FILE *f = open_memstream(&clean, &size);

        if (!f)
                return NULL;
        clean_print(f, text, false);
        fclose(f);
        return clean;
}

void table_cell(struct table *t, const char *fmt, ...) {
        const bool dash = !t->kubeadm && (t->n + 1) % t->columns != 0;
        char **cells = reallocarray(t->cells, t->n + 1, sizeof *cells);
        CLEANUP(freep) char *text = NULL;
        va_list ap;

        va_start(ap, fmt);
        if (vasprintf(&text, fmt, ap) < 0)
                text = NULL;
        va_end(ap);
        if (cells)
                t->cells = cells;
        if (!t->out_of_memory && cells && text && (cells[t->n] = sanitize(!*text && dash ? "-" : text)))
                t->n++;
        else
                t->out_of_memory = true;
}

void table_cells(struct table *t, const char *const *texts) {
        for (; *texts; texts++)
                table_cell(t, "%s", *texts);
}

/* Counts a character that the locale does not know as one column. */
static int width_of(const char *text) {
        unsigned code;
        int width = 0;

        for (size_t n; *text && (n = utf8_decode(text, UTF8_MAX, &code)) > 0; text += n)
                width += abs(wcwidth((wchar_t)code));
        return width;
}

static void print_row(const struct table *t, char *const *row, const int *widths, FILE *f) {
        int padding = t->indent;

        for (size_t c = 0; c < t->columns && (*row[c] || t->kubeadm); c++) {
                fprintf(f, "%*s%s", padding, "", row[c]);
                padding = t->kubeadm ? MAX(widths[c], KUBEADM_WIDTH_MIN) + KUBEADM_GAP : widths[c] + GAP;
                padding -= width_of(row[c]);
        }
        fputc('\n', f);
}

void table_flush(struct table *t, FILE *f) {
        locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL), before = uselocale(utf8);
        int widths[TABLE_COLUMNS_MAX] = { 0 };

        assert(t->columns > 0 && t->columns <= TABLE_COLUMNS_MAX);
        for (size_t i = 0; i < t->n; i++)
                widths[i % t->columns] = MAX(widths[i % t->columns], width_of(t->cells[i]));
        for (size_t i = 0; i + t->columns <= t->n; i += t->columns)
                print_row(t, t->cells + i, widths, f);
        uselocale(before);
        if (utf8)
                freelocale(utf8);
        if (t->out_of_memory)
                fputs("triarch: out of memory: the table is incomplete\n", stderr);
        while (t->n > 0)
                free(t->cells[--t->n]);
        free(TAKE_PTR(t->cells));
}
