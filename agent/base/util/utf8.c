#include "agent/base/util/utf8.h"

size_t utf8_decode(const char *s, size_t size, unsigned *ret_code) {
        static const unsigned least[] = { 0, 0x80, 0x800, 0x10000 };
        const unsigned char *p = (const unsigned char *)s;
        unsigned more = *p < 0x80 ? 0 : *p >= 0xf0 ? 3 : *p >= 0xe0 ? 2 : 1;
        unsigned code = *p & (0x7fU >> (more ? more + 1 : 0));

        if (more >= size || *p >= 0xf8 || (*p >= 0x80 && *p < 0xc0))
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

size_t utf8_span(const char *s, size_t size) {
        unsigned unused;
        size_t at = 0, n;

        while (at < size && (n = utf8_decode(s + at, size - at, &unused)) > 0)
                at += n;
        return at;
}

void utf8_repair(char *s, size_t size) {
        for (size_t at = utf8_span(s, size); at < size; at += utf8_span(s + at, size - at))
                s[at] = '?';
}
