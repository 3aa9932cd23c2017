/* Lists of words in one string, as the tables of flags, gates and fields use them. Internal. */
#ifndef TEMPLATES_WORDS_H
#define TEMPLATES_WORDS_H

#include <string.h>

/* Returns true if the first `size` bytes of `word` are an item of the list, whose items are separated by
 * spaces or commas. */
static inline bool words_contain(const char *list, const char *word, size_t size) {
        while (*(list += strspn(list, ", "))) {
                size_t n = strcspn(list, ", ");

                if (n == size && !strncmp(list, word, n))
                        return true;
                list += n;
        }
        return false;
}

static inline bool words_have(const char *list, const char *word) {
        return words_contain(list, word, strlen(word));
}

/* Returns the next item of a flag's comma-separated value, or NULL after the last one. */
static inline const char *words_next(const char *item) {
        const char *comma = strchr(item, ',');

        return comma ? comma + 1 + strspn(comma + 1, " ") : NULL;
}

#endif
