/* Excerpts of two long values that show where they differ, for messages. */
#ifndef TEMPLATES_DIFFERENCE_H
#define TEMPLATES_DIFFERENCE_H

#include <stddef.h>

enum { TMPL_DIFFERENCE_SIZE = 136 };

/* One NUL-terminated excerpt per text. If both texts are short, they are complete. Otherwise each excerpt
 * starts at the first word that differs, and "..." marks omitted text. UTF-8 characters are never split. */
struct tmpl_difference {
        char a[TMPL_DIFFERENCE_SIZE], b[TMPL_DIFFERENCE_SIZE];
};
void tmpl_difference(const char *a, size_t n_a, const char *b, size_t n_b, struct tmpl_difference *ret);

#endif
