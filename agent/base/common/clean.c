#include "agent/base/common/clean.h"

size_t clean_decode(const char *s, unsigned *ret_code) {
        static const unsigned least[] = { 0, 0x80, 0x800, 0x10000 };
        const unsigned char *p = (const unsigned char *)s;
        unsigned more = *p < 0x80 ? 0 : *p >= 0xf0 ? 3 : *p >= 0xe0 ? 2 : 1;
        unsigned code = *p & (0x7fU >> (more ? more + 1 : 0));

        if (*p >= 0xf8 || (*p >= 0x80 && *p < 0xc0))
                return 0;
        for (unsigned i = 1; i <= more; i++) {
                if ((p[i] & 0xc0) != 0x80)
                        return 0;
                code = code << 6 | (p[i] & 0x3f);
        }
        if (code < least[more] || code > 0x10ffff || (code >= 0xd800 && code < 0xe000))
                return 0;
        *ret_code = code;
        return more + 1;
}

/* Returns the length in bytes of the character at s, which must not be the terminating NUL. */
static size_t next(const char *s, bool *ret_hidden) {
        static const struct {
                unsigned first, last;
        } hidden[] = {
                { 0x01, 0x1f },     { 0x7f, 0x9f },     { 0x61c, 0x61c },   { 0x200e, 0x200f },
                { 0x2028, 0x202e }, { 0x2066, 0x206f }, { 0xfeff, 0xfeff },
        };
        unsigned code;
        size_t n = clean_decode(s, &code);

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
