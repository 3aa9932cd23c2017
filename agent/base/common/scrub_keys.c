/* The rules for private keys in PEM, in base64-encoded PEM and in hexadecimal. */
#include "agent/base/common/scrub_priv.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <stdint.h>

enum {
        PEM_BEGIN = 512,   /* in base64, the key type appears within this many bytes */
        KEY_LINE_MIN = 16, /* only the last line of a key can be shorter */
};

size_t scrub_pem_key(struct text t, struct text before, size_t *keep) {
        const char *line_end, *end;

        (void)before;
        (void)keep;
        if (!scrub_starts(t, "-----BEGIN ") || !(line_end = memmem(t.v + 11, t.n - 11, "-----", 5)) ||
            !memmem(t.v, (size_t)(line_end - t.v), "PRIVATE KEY", 11))
                return 0;
        end = memmem(t.v, t.n, "-----END ", 9);
        if (!end || !(line_end = memmem(end + 9, t.n - (size_t)(end + 9 - t.v), "-----", 5)))
                return t.n; /* a truncated key: remove the rest of the text */
        return (size_t)(line_end + 5 - t.v);
}

static bool is_base64(char c) {
        return isalnum((unsigned char)c) || c == '+' || c == '/' || c == '=';
}

static bool is_indentation(char c) {
        return isspace((unsigned char)c) || c == '#';
}

/* Returns the length of a line break, literal or escaped as in JSON, plus the indentation after it. */
static size_t line_break(struct text t) {
        size_t n = scrub_starts(t, "\r\n") ? 2 : scrub_starts(t, "\n") ? 1 : scrub_starts(t, "\\n") ? 2 : 0;

        return n ? n + scrub_run((struct text){ t.v + n, t.n - n }, is_indentation) : 0;
}

/* Returns the length of a base64 text. base64(1) wraps its output, so the text continues for as long as
 * the following lines contain only base64. */
static size_t base64_run(struct text t) {
        size_t n = scrub_run(t, is_base64), skip, more;

        while ((skip = line_break((struct text){ t.v + n, t.n - n })) > 0) {
                size_t from = n + skip;

                more = scrub_run((struct text){ t.v + from, t.n - from }, is_base64);
                if (more == 0 || (from + more < t.n && !scrub_in("\r\n\\\"' ", t.v[from + more])))
                        break;
                n = from + more;
        }
        return n;
}

/* Searches for `s` across line breaks. */
static bool has_base64(struct text t, const char *s) {
        for (size_t from = 0; from < t.n; from++) {
                size_t k = 0;

                if (t.v[from] != s[0]) /* avoids rescanning a long indentation from each space */
                        continue;
                for (size_t at = from; at < t.n && s[k] && (t.v[at] == s[k] || !is_base64(t.v[at])); at++)
                        k += t.v[at] == s[k];
                if (!s[k])
                        return true;
        }
        return false;
}

/* Matches a base64-encoded private key by its PEM header. "LS0tLS1CRUdJTi" is "-----BEGIN". */
size_t scrub_base64_key(struct text t, struct text before, size_t *keep) {
        struct text head = { t.v, t.n < PEM_BEGIN ? t.n : PEM_BEGIN };

        (void)before;
        (void)keep;
        if (!scrub_starts(t, "LS0tLS1CRUdJTi"))
                return 0;
        head.n = base64_run(head);
        /* "PRIVATE KEY" at each of the three possible base64 alignments */
        return has_base64(head, "UFJJVkFURSBLRV") || has_base64(head, "BSSVZBVEUgS0VZ") ||
                               has_base64(head, "QUklWQVRFIEtFW")
                       ? base64_run(t)
                       : 0;
}

/* Counts the base64 characters at the end of the line that ends at `end`. */
static size_t base64_at_end(const char *begin, const char *end) {
        const char *at = end;

        while (at > begin && is_base64(at[-1]))
                at--;
        return (size_t)(end - at);
}

size_t scrub_key_tail(struct text t, size_t *ret_end) {
        const char *begin = memmem(t.v, t.n, "-----BEGIN ", 11), *end = memmem(t.v, t.n, "-----END ", 9);
        const char *from = end, *last;
        size_t n;

        if (!end || (begin && begin < end) ||
            !(last = memmem(end + 9, t.n - (size_t)(end + 9 - t.v), "PRIVATE KEY-----", 16)) ||
            memchr(end, '\n', (size_t)(last - end)))
                return SIZE_MAX;
        for (const char *line = end; (line = memrchr(t.v, '\n', (size_t)(line - t.v)));) {
                n = base64_at_end(t.v, line);
                if (n == 0 || (n < KEY_LINE_MIN && from != end))
                        break;
                from = line - n;
        }
        *ret_end = (size_t)(last + 16 - t.v);
        return (size_t)(from - t.v);
}

static bool is_hex(char c) {
        return isxdigit((unsigned char)c);
}

size_t scrub_hex_key(struct text t, struct text before, size_t *keep) {
        (void)keep;
        return !scrub_after_word(before) && scrub_run(t, is_hex) == 64 &&
                               !(t.n > 64 && scrub_is_word(t.v[64])) && !scrub_ends(before, "sha256:")
                       ? 64
                       : 0;
}
