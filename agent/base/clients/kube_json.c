/* The parser for the API server's replies. Workloads control many strings in an object, such as a termination
 * message, and the API server passes on characters that jansson rejects. One such pod must not make a whole
 * list unreadable, so these characters are replaced. */
#include "agent/base/clients/kube_filter.h"
#include "agent/base/clients/kube_priv.h"
#include "agent/base/util/file.h"
#include "agent/base/util/utf8.h"
#include <ctype.h>

enum { ESCAPE = 6 }; /* the length of \uXXXX */
enum { DEPTH_MAX = 512 };

/* Returns the UTF-16 code unit of the \uXXXX escape at s, or -1. */
static long code_unit(const char *s, size_t n) {
        char digits[5] = "";

        if (n < ESCAPE || s[0] != '\\' || s[1] != 'u')
                return -1;
        for (size_t i = 0; i < 4; i++)
                if (!isxdigit((unsigned char)(digits[i] = s[2 + i])))
                        return -1;
        return strtol(digits, NULL, 16);
}

/* Replaces NUL and unpaired surrogates with U+FFFD. Returns the length of the escape. */
static size_t repair_escape(char *s, size_t n) {
        static const char replacement[4] = { 'f', 'f', 'f', 'd' };
        long unit = code_unit(s, n);

        if (unit < 0)
                return 2;
        if (unit >> 10 == 0xd800 >> 10 && code_unit(s + ESCAPE, n - ESCAPE) / 1024 == 0xdc00 >> 10)
                return (size_t)2 * ESCAPE;
        if (unit == 0 || unit >> 11 == 0xd800 >> 11)
                memcpy(s + 2, replacement, sizeof replacement);
        return ESCAPE;
}

static void repair(char *s, size_t n) {
        utf8_repair(s, n);
        for (size_t at = 0; at < n;)
                at += s[at] == '\\' ? repair_escape(s + at, n - at) : 1;
}

/* Empties the containers that are nested deeper than jansson can read. The API server allows deeper nesting,
 * for example in an object's managedFields. */
static void flatten(char *s, size_t n) {
        struct kube_scanner at = { 0 };

        for (size_t i = 0; i < n; i++) {
                const size_t before = at.depth;

                kube_scan(&at, s[i]);
                if (before > DEPTH_MAX && at.depth > DEPTH_MAX)
                        s[i] = ' ';
        }
}

json_t *kube_reply_json(const struct kube_reply *reply) {
        json_t *o = reply->size ? json_loadb(reply->body, reply->size, 0, NULL) : NULL;
        char *copy;

        if (o || !reply->size || !(copy = malloc(reply->size)))
                return o;
        memcpy(copy, reply->body, reply->size);
        repair(copy, reply->size);
        flatten(copy, reply->size);
        o = json_loadb(copy, reply->size, 0, NULL);
        secret_free_bytes(copy, reply->size);
        return o;
}
