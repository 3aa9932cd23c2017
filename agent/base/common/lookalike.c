#include "agent/base/common/lookalike.h"
#include "agent/base/util/macros.h"
#include "agent/base/util/utf8.h"

/* Returns the ASCII character that this code point resembles, or 0. */
static char ascii_equivalent(unsigned code) {
        static const struct {
                unsigned first, last;
                char ascii;
        } others[] = {
                { 0x00a0, 0x00a0, ' ' },  { 0x2000, 0x200d, ' ' }, { 0x2010, 0x2015, '-' },
                { 0x2018, 0x201b, '\'' }, { 0x201c, 0x201f, '"' }, { 0x202f, 0x202f, ' ' },
                { 0x2032, 0x2032, '\'' }, { 0x2033, 0x2033, '"' }, { 0x205f, 0x2060, ' ' },
                { 0x2212, 0x2212, '-' },  { 0x3000, 0x3000, ' ' }, { 0x3001, 0x3001, ',' },
                { 0x3002, 0x3002, '.' },  { 0x300c, 0x300f, '"' }, { 0xfe58, 0xfe58, '-' },
                { 0xfe63, 0xfe63, '-' },  { 0xfeff, 0xfeff, ' ' },
        };

        if (code >= 0xff01 && code <= 0xff5e) /* the full-width forms, in ASCII order */
                return (char)(code - 0xff01 + '!');
        for (size_t i = 0; i < ARRAY_SIZE(others); i++)
                if (code >= others[i].first && code <= others[i].last)
                        return others[i].ascii;
        return 0;
}

bool lookalike_find(const char *text, size_t size, char *out, size_t out_size) {
        size_t n;

        for (const char *s = text; s < text + size && *s; s += n) {
                unsigned code;
                char ascii;

                n = utf8_decode(s, (size_t)(text + size - s), &code);
                ascii = n ? ascii_equivalent(code) : 0;
                if (ascii == ' ')
                        snprintf(out, out_size,
                                 "the text contains a U+%04X character, which only looks like a space", code);
                else if (ascii)
                        snprintf(out, out_size, "\"%.*s\" (U+%04X) only looks like %c%c%c", (int)n, s, code,
                                 ascii == '"' ? '\'' : '"', ascii, ascii == '"' ? '\'' : '"');
                if (ascii)
                        return true;
                n = n ? n : 1;
        }
        return false;
}
