#include "agent/diagnostics/logs/text.h"
#include "agent/base/common/clean.h"
#include "agent/base/util/utf8.h"

/* Prints the character or the invalid byte at the start of the text, and returns its length. */
static size_t print_character(FILE *out, const char *text, size_t size) {
        char one[UTF8_MAX + 1] = { 0 };
        unsigned code;
        const size_t n = utf8_decode(text, size, &code) ?: 1;

        memcpy(one, text, n);
        if (*one)
                clean_print(out, one, *one == '\t');
        else
                fputs("\\x00", out);
        return n;
}

void log_text_print(FILE *out, const char *text, size_t size) {
        for (const char *end = text + size; text < end;) {
                const char *s = text;

                while (s < end && *s >= ' ' && *s <= '~')
                        s++;
                fwrite(text, 1, (size_t)(s - text), out);
                text = s < end ? s + print_character(out, s, (size_t)(end - s)) : s;
        }
}
