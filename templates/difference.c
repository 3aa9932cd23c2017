#include "templates/difference.h"
#include <stdio.h>
#include <string.h>

enum { SHOWN = 120, BACK = 60 }; /* maximum bytes in total, and before the difference */

static bool inside_character(char c) {
        return ((unsigned char)c & 0xc0) == 0x80;
}

static bool ends_word(char c) {
        return strchr(" \t\r\n,;\"'", c) != NULL;
}

static size_t begin_of_difference(const char *a, size_t n_a, const char *b, size_t n_b) {
        size_t at = 0, begin;

        while (at < n_a && at < n_b && a[at] == b[at])
                at++;
        begin = at;
        while (begin > 0 && !ends_word(a[begin - 1]) && at - begin < BACK)
                begin--;
        while (begin > 0 && begin < n_a && inside_character(a[begin]))
                begin--;
        return begin;
}

static void cut(const char *text, size_t n, size_t begin, char out[TMPL_DIFFERENCE_SIZE]) {
        size_t end = n - begin > SHOWN ? begin + SHOWN : n;

        while (end < n && end > begin && inside_character(text[end]))
                end--;
        snprintf(out, TMPL_DIFFERENCE_SIZE, "%s%.*s%s", begin > 0 ? "..." : "", (int)(end - begin),
                 text + begin, end < n ? "..." : "");
}

void tmpl_difference(const char *a, size_t n_a, const char *b, size_t n_b, struct tmpl_difference *ret) {
        size_t begin = n_a <= SHOWN && n_b <= SHOWN ? 0 : begin_of_difference(a, n_a, b, n_b);

        cut(a, n_a, begin, ret->a);
        cut(b, n_b, begin, ret->b);
}
