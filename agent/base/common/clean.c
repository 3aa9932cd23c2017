#include "agent/base/common/clean.h"
#include "agent/base/util/utf8.h"

/* Returns the length in bytes of the character at s, which must not be the terminating NUL. */
static size_t next(const char *s, bool *ret_hidden) {
        static const struct {
                unsigned first, last;
        } hidden[] = {
                { 0x01, 0x1f },     { 0x7f, 0x9f },     { 0x61c, 0x61c },   { 0x200e, 0x200f },
                { 0x2028, 0x202e }, { 0x2066, 0x206f }, { 0xfeff, 0xfeff },
        };
        unsigned code;
        size_t n = utf8_decode(s, UTF8_MAX, &code);

        *ret_hidden = n == 0;
        for (size_t i = 0; n > 0 && i < ARRAY_SIZE(hidden); i++)
                *ret_hidden = *ret_hidden || (code >= hidden[i].first && code <= hidden[i].last);
        return n > 0 ? n : 1;
}

void clean_print(FILE *out, const char *text, int lines) {
        size_t n;

        for (const char *s = text; *s; s += n) {
                bool hidden;

                n = next(s, &hidden);
                if (!hidden || (lines && (*s == '\n' || *s == '\t')))
                        fwrite(s, 1, n, out);
                else
                        for (size_t i = 0; i < n; i++)
                                fprintf(out, "\\x%02x", (unsigned)(unsigned char)s[i]);
        }
}

void clean_vline(FILE *out, const char *fmt, va_list ap) {
        CLEANUP(freep) char *text = NULL;

        if (vasprintf(&text, fmt, ap) < 0) {
                text = NULL;
                return;
        }
        clean_print(out, text, false);
        putc('\n', out);
}

void clean_line(FILE *out, const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        clean_vline(out, fmt, ap);
        va_end(ap);
}

void clean_blank(char *text) {
        size_t n;

        for (char *s = text; *s; s += n) {
                bool hidden;

                n = next(s, &hidden);
                if (hidden)
                        memset(s, ' ', n);
        }
}
