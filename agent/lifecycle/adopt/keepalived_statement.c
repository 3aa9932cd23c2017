/* The values of single statements in keepalived.conf, and the notes about them. */
#include "agent/base/common/decimal.h"
#include "agent/lifecycle/adopt/keepalived_priv.h"
#include <stdarg.h>

/* Tells whether one of the first n notes is a refusal with this name. */
static bool has_refusal(const struct keepalived_conf *c, size_t n, const char *refusal) {
        for (size_t i = 0; i < n; i++)
                if (c->notes[i].refusal && !strcmp(c->notes[i].refusal, refusal))
                        return true;
        return false;
}

/* Drops the last note that is informational or repeats an earlier refusal. A full table always has one,
 * because there are fewer names of refusals than notes. */
static void drop_note(struct keepalived_conf *c) {
        size_t i = c->n_notes - 1;

        while (i > 0 && c->notes[i].refusal && !has_refusal(c, i, c->notes[i].refusal))
                i--;
        c->n_notes--;
        memmove(&c->notes[i], &c->notes[i + 1], (c->n_notes - i) * sizeof c->notes[0]);
}

/* Adds a note. A full table keeps at least one refusal of each name, because each one blocks the adoption. */
PRINTF_LIKE(5, 0)
static void put_note(struct keepalived_conf *c, const struct kstatement *s, const char *refusal, bool read_as,
                     const char *fmt, va_list ap) {
        struct keepalived_note *n;

        if (c->n_notes == KEEPALIVED_NOTES) {
                c->n_notes_more++;
                if (!refusal || has_refusal(c, c->n_notes, refusal))
                        return;
                drop_note(c);
        }
        n = &c->notes[c->n_notes++];
        n->file = s->file;
        n->line = s->line;
        n->refusal = refusal;
        n->read_as = read_as;
        vsnprintf(n->text, sizeof n->text, fmt, ap);
}

void keepalived_add_note(struct keepalived_parsing *p, const struct kstatement *s, const char *refusal,
                         const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        put_note(p->conf, s, refusal, false, fmt, ap);
        va_end(ap);
}

void keepalived_read_as(struct keepalived_parsing *p, const struct kstatement *s, const char *fmt, ...) {
        va_list ap;

        va_start(ap, fmt);
        put_note(p->conf, s, NULL, true, fmt, ap);
        va_end(ap);
}

int keepalived_error(const struct keepalived_parsing *p, const struct kstatement *s, const char *what) {
        return error_at(p->e, s->file, s->line, 0, "%s \"%.100s\": %s", s->words[0],
                        s->n_words > 1 ? s->words[1] : "", what);
}

int keepalived_ignored(struct keepalived_parsing *p, const struct kstatement *s, const char *expected) {
        keepalived_read_as(p, s, "%s \"%.64s\" is not %s, so keepalived ignores it", s->words[0],
                           kstatement_word(s, 1), expected);
        return 0;
}

/* ---- values ---- */

/* Parses a decimal number. keepalived allows a plus sign and leading zeros. */
bool keepalived_number(const char *text, uint64_t min, uint64_t max, uint64_t *ret) {
        text += *text == '+';
        while (text[0] == '0' && text[1])
                text++;
        return decimal_parse(text, min, max, ret);
}

int keepalived_whole(const struct keepalived_parsing *p, const struct kstatement *s, uint64_t min,
                     uint64_t max, uint64_t *ret) {
        char text[64];

        if (s->n_words > 1 && keepalived_number(s->words[1], min, max, ret))
                return 0;
        snprintf(text, sizeof text, "must be an integer from %llu to %llu", (unsigned long long)min,
                 (unsigned long long)max);
        return keepalived_error(p, s, text);
}

/* Parses seconds such as "1" or "0.25". Digits after the sixth decimal place are ignored. */
bool keepalived_seconds(const char *text, uint64_t max_s, uint64_t *ret_us) {
        const char *dot = strchr(text, '.');
        uint64_t s = 0, us = 0, digit = KEEPALIVED_SECOND_US / 10;
        char before[16];

        snprintf(before, sizeof before, "%.*s", dot ? (int)(dot - text < 15 ? dot - text : 15) : 15, text);
        if ((dot != text && !keepalived_number(before, 0, max_s, &s)) || (!dot && strlen(text) > 15))
                return false;
        for (const char *c = dot ? dot + 1 : ""; *c; c++, digit /= 10) {
                if (*c < '0' || *c > '9')
                        return false;
                us += digit * (uint64_t)(*c - '0');
        }
        *ret_us = s * KEEPALIVED_SECOND_US + us;
        return true;
}

/* Parses on|off|true|false|yes|no; a missing value means on. Returns -1 for anything else. */
int keepalived_truth(const struct kstatement *s) {
        static const char *const on[] = { "on", "true", "yes" }, *const off[] = { "off", "false", "no" };

        if (s->n_words < 2)
                return 1;
        for (size_t i = 0; i < ARRAY_SIZE(on); i++) {
                if (!strcmp(s->words[1], on[i]))
                        return 1;
                if (!strcmp(s->words[1], off[i]))
                        return 0;
        }
        return -1;
}

int keepalived_interface(const struct keepalived_parsing *p, const struct kstatement *s, char out[16]) {
        if (s->n_words < 2 || !*s->words[1] || strlen(s->words[1]) > 15)
                return keepalived_error(p, s, "must be an interface name of at most 15 bytes");
        snprintf(out, 16, "%s", s->words[1]);
        return 0;
}
