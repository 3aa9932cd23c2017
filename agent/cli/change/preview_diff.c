/* The diffs in a preview. Each file's diff is printed once for the masters that share it. */
#include "agent/base/common/clean.h"
#include "agent/cli/change/preview_text.h"
#include <string.h>

void preview_print_masters(const struct preview *p, uint64_t mask, FILE *f) {
        size_t n = p->n_masters;
        const char *separator = "";

        if (n > 1 && mask == (UINT64_C(1) << n) - 1) {
                fputs("all masters", f);
                return;
        }
        for (size_t i = 0; i < n; i++)
                if (mask >> i & 1) {
                        fputs(separator, f);
                        clean_print(f, p->masters[i].node, false);
                        separator = ", ";
                }
}

/* A section is a line that names a file, and the indented lines after it. Returns where the next begins. */
static const char *section_end(const char *s) {
        do {
                s += strcspn(s, "\n");
                s += *s == '\n';
        } while (*s == ' ');
        return s;
}

/* Returns the length of the sign and the number that begin a line of agent/base/common/diff.h, or 0. */
static size_t number_length(const char *line) {
        size_t n = strspn(line, " ");

        if (n == 0 || (line[n] != '+' && line[n] != '-'))
                return 0;
        n++;
        n += strspn(line + n, " 0123456789");
        return line[n] == ':' ? n : 0;
}

/* Ignores the line numbers, because each master's files also have lines of their own. */
static bool same_section(const char *a, const char *b) {
        const char *a_end = section_end(a), *b_end = section_end(b);

        while (a < a_end && b < b_end) {
                size_t n;

                if (a[strspn(a, " ")] != b[strspn(b, " ")])
                        return false;
                a += number_length(a);
                b += number_length(b);
                n = strcspn(a, "\n");
                if (n != strcspn(b, "\n") || strncmp(a, b, n) != 0)
                        return false;
                a += n + (a[n] == '\n');
                b += n + (b[n] == '\n');
        }
        return a == a_end && b == b_end;
}

/* Returns the mask of the masters that have this section. */
static uint64_t holders_of(const struct preview *p, const char *section) {
        uint64_t mask = 0;

        for (size_t i = 0; i < p->n_masters; i++)
                for (const char *s = p->masters[i].differences; *s; s = section_end(s))
                        if (same_section(s, section))
                                mask |= UINT64_C(1) << i;
        return mask;
}

static void print_indented(const char *s, const char *end, FILE *f) {
        for (; s < end; s += *s == '\n') {
                size_t n = strcspn(s, "\n");

                clean_line(f, "  %.*s", (int)n, s);
                s += n;
        }
}

/* Prints the sections that master `i` is the first to have: either those that others share, or its own. */
static void print_sections(const struct preview *p, size_t i, bool shared, FILE *f) {
        const uint64_t own = UINT64_C(1) << i;
        uint64_t heading = 0;

        for (const char *s = p->masters[i].differences; *s; s = section_end(s)) {
                uint64_t mask = holders_of(p, s);

                if (mask & (own - 1) || (mask != own) != shared)
                        continue;
                if (mask != heading) {
                        fputs("\non ", f);
                        preview_print_masters(p, heading = mask, f);
                        fputs(":\n", f);
                }
                print_indented(s, section_end(s), f);
        }
}

static void print_objects(const char *heading, const char *diff, FILE *f) {
        if (!diff || !*diff)
                return;
        fprintf(f, "\n%s:\n", heading);
        print_indented(diff, diff + strlen(diff), f);
}

void preview_print_diffs(const struct preview *p, FILE *f) {
        for (int shared = 1; shared >= 0; shared--)
                for (size_t i = 0; i < p->n_masters; i++)
                        print_sections(p, i, shared, f);
        print_objects("add-ons, updated last", p->addons, f);
        print_objects("manifests, applied afterwards", p->objects, f);
}
