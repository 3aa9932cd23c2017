#include "agent/base/common/scrub.h"
#include "agent/base/common/scrub_priv.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

enum {
        COLOR_MAX = 16, /* maximum length of a color escape sequence */
        USER_MAX = 256, /* maximum length of user:password without a scheme */
};

typedef size_t (*rule_fn)(struct text rest, struct text before, size_t *keep); /* scrub_priv.h */

bool scrub_starts(struct text t, const char *s) {
        size_t n = strlen(s);

        return t.n >= n && !memcmp(t.v, s, n);
}

bool scrub_ends(struct text t, const char *s) {
        size_t n = strlen(s);

        return t.n >= n && !strncasecmp(t.v + t.n - n, s, n);
}

bool scrub_is_word(char c) {
        return isalnum((unsigned char)c) || c == '_' || c == '-';
}

/* Tells whether `before` ends in a word character. The "n" of "\n" does not count, nor does the "m" that
 * ends a color escape sequence. */
bool scrub_after_word(struct text before) {
        size_t at = before.n;

        if (at == 0 || !scrub_is_word(before.v[at - 1]))
                return false;
        if (at > 1 && before.v[at - 2] == '\\' && scrub_in("nrt", before.v[at - 1]))
                return false;
        if (before.v[at - 1] != 'm')
                return true;
        for (at--; at > 0 && before.n - at < COLOR_MAX && scrub_in("0123456789;", before.v[at - 1]); at--)
                ;
        return at == 0 || before.v[at - 1] != '[';
}

size_t scrub_run(struct text t, bool (*is)(char)) {
        size_t n = 0;

        while (n < t.n && is(t.v[n]))
                n++;
        return n;
}

/* ---- tokens ---- */

static bool is_token(char c) {
        return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
}

enum { TOKEN_ID = 6, TOKEN_SECRET = 16 };

static size_t token(struct text t, struct text before, size_t *keep) {
        struct text secret;

        if (scrub_after_word(before) || scrub_run(t, is_token) != TOKEN_ID ||
            t.n < TOKEN_ID + 1 + TOKEN_SECRET || t.v[TOKEN_ID] != '.')
                return 0;
        secret = (struct text){ t.v + TOKEN_ID + 1, t.n - TOKEN_ID - 1 };
        if (scrub_run(secret, is_token) != TOKEN_SECRET ||
            (secret.n > TOKEN_SECRET && scrub_is_word(secret.v[TOKEN_SECRET])))
                return 0;
        *keep = TOKEN_ID + 1;
        return TOKEN_ID + 1 + TOKEN_SECRET;
}

bool scrub_is_token(struct text t) {
        size_t unused;

        return token(t, (struct text){ t.v, 0 }, &unused) > 0;
}

static bool is_jwt(char c) {
        return scrub_is_word(c) || c == '.';
}

static size_t web_token(struct text t, struct text before, size_t *keep) {
        size_t n = scrub_starts(t, "eyJ") && !scrub_after_word(before) ? scrub_run(t, is_jwt) : 0;

        (void)keep;
        return memchr(t.v, '.', n) ? n : 0;
}

static bool is_credential(char c) {
        return !isspace((unsigned char)c) && c != '"' && c != '\'' && c != '\\';
}

static size_t authorization(struct text t, struct text before, size_t *keep) {
        size_t scheme = 0;

        if (scrub_after_word(before) || t.n < 7)
                return 0;
        if (!strncasecmp(t.v, "bearer ", 7))
                scheme = 7;
        else if (!strncasecmp(t.v, "basic ", 6) && !scrub_starts(t, "Basic Constraints:")) /* of X.509 */
                scheme = 6;
        if (!scheme)
                return 0;
        while (scheme < t.n && (t.v[scheme] == ' ' || t.v[scheme] == '\t'))
                scheme++;
        *keep = scheme;
        return scheme + scrub_run((struct text){ t.v + scheme, t.n - scheme }, is_credential);
}

/* A password may contain a backslash (after a domain), a slash and an at sign. */
static bool is_userinfo(char c) {
        return !isspace((unsigned char)c) && !scrub_in("\"'<>", c);
}

static bool ends_in_port(struct text authority) {
        size_t at = authority.n;

        while (at > 0 && isdigit((unsigned char)authority.v[at - 1]))
                at--;
        return at < authority.n && at > 0 && authority.v[at - 1] == ':';
}

static size_t url_user(struct text t, struct text before, size_t *keep) {
        struct text authority = { t.v, 0 };
        const char *slash, *at, *next;
        size_t n;

        (void)keep;
        if (!scrub_ends(before, "://"))
                return 0;
        n = scrub_run(t, is_userinfo);
        if ((next = memmem(t.v, n, "://", 3))) { /* the next URL of a list */
                const char *comma = memrchr(t.v, ',', (size_t)(next - t.v));

                n = (size_t)((comma ? comma : next) - t.v);
        }
        slash = memchr(t.v, '/', n);
        authority.n = slash ? (size_t)(slash - t.v) : n;
        at = memrchr(t.v, '@', authority.n);
        if (!at && memchr(t.v, ':', authority.n) && !ends_in_port(authority))
                at = memrchr(t.v, '@', n);
        return at ? (size_t)(at - t.v) : 0;
}

static bool is_user(char c) {
        return scrub_is_word(c) || c == '.' || c == '\\';
}

/* Matches "user:password@proxy:3128", but not an image reference such as "name:tag@sha256:...". */
static size_t plain_user(struct text t, struct text before, size_t *keep) {
        struct text rest = { t.v, t.n < USER_MAX ? t.n : USER_MAX };
        size_t user = scrub_after_word(before) || scrub_ends(before, "://") ? 0 : scrub_run(rest, is_user);
        const char *at;

        if (user == 0 || user + 1 >= rest.n || rest.v[user] != ':' || rest.v[user + 1] == '/')
                return 0;
        rest.n = user + 1 + scrub_run((struct text){ t.v + user + 1, rest.n - user - 1 }, is_userinfo);
        at = memrchr(rest.v, '@', rest.n);
        if (!at || at == t.v + user + 1 || memmem(t.v, (size_t)(at - t.v), "://", 3) ||
            scrub_starts((struct text){ at, t.n - (size_t)(at - t.v) }, "@sha"))
                return 0;
        *keep = user + 1;
        return (size_t)(at - t.v);
}

/* ---- applying the rules ---- */

static const rule_fn rules[] = { scrub_pem_key,     scrub_base64_key,   token,
                                 web_token,         scrub_hex_key,      authorization,
                                 url_user,          scrub_headers,      scrub_query,
                                 scrub_named_value, scrub_option_value, plain_user };

static size_t match(struct text rest, struct text before, size_t *keep) {
        size_t n;

        for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
                *keep = 0;
                if ((n = rules[i](rest, before, keep)) > 0)
                        return n;
        }
        return 0;
}

/* Writes the mark for removed text: once, or once for each of its lines. */
static void put_marks(FILE *f, struct text removed, bool keep_lines) {
        fputs(SCRUB_MARK, f);
        for (size_t i = 0; keep_lines && i < removed.n; i++)
                if (removed.v[i] == '\n')
                        fputs("\n" SCRUB_MARK, f);
}

static int scrub_text(const char *text, size_t size, bool keep_lines, char **ret, size_t *ret_size) {
        CLEANUP(freep) char *out = NULL;
        CLEANUP(fclosep) FILE *f = open_memstream(&out, ret_size);
        size_t at = 0, tail_end, tail = scrub_key_tail((struct text){ text, size }, &tail_end);

        if (!f)
                return -ENOMEM;
        while (at < size) {
                size_t keep = 0, n = at == tail ? tail_end - tail : 0;

                if (n == 0)
                        n = match((struct text){ text + at, size - at }, (struct text){ text, at }, &keep);

                if (n == 0) {
                        fputc(text[at++], f);
                        continue;
                }
                fwrite(text + at, 1, keep, f);
                put_marks(f, (struct text){ text + at + keep, n > keep ? n - keep : 0 }, keep_lines);
                at += n;
        }
        if (fclose(TAKE_PTR(f)) != 0)
                return -ENOMEM;
        *ret = TAKE_PTR(out);
        return 0;
}

int scrub(const char *text, size_t size, char **ret, size_t *ret_size) {
        return scrub_text(text, size, false, ret, ret_size);
}

int scrub_lines(const char *text, size_t size, char **ret, size_t *ret_size) {
        return scrub_text(text, size, true, ret, ret_size);
}
