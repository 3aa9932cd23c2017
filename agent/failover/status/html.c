#include "agent/failover/status/html.h"
#include "agent/base/common/clean.h"
#include <time.h>

enum { TEXT_MAX = 2048, DAY_S = 86400 };

/* Writes at most `length` bytes of text. */
static void escape(FILE *f, const char *text, size_t length) {
        char clean[TEXT_MAX];

        snprintf(clean, sizeof clean, "%.*s", (int)length, text);
        clean_blank(clean);
        for (const char *s = clean; *s; s++) {
                size_t plain = strcspn(s, "<>&\"'");

                fwrite(s, 1, plain, f);
                if (!*(s += plain))
                        return;
                fprintf(f, "&#%d;", *s);
        }
}

static bool skip(const char **s, const char *conversion) {
        bool found = !strncmp(*s, conversion, strlen(conversion));

        *s += found ? strlen(conversion) : 0;
        return found;
}

void html(FILE *f, const char *markup, ...) {
        va_list ap;

        va_start(ap, markup);
        while (*markup) {
                size_t plain = strcspn(markup, "%");

                if (plain) {
                        fwrite(markup, 1, plain, f);
                        markup += plain;
                } else if (skip(&markup, "%s")) {
                        escape(f, va_arg(ap, const char *), TEXT_MAX);
                } else if (skip(&markup, "%d")) {
                        fprintf(f, "%d", va_arg(ap, int));
                } else if (skip(&markup, "%lld")) {
                        fprintf(f, "%lld", va_arg(ap, long long));
                } else if (skip(&markup, "%.2f")) {
                        fprintf(f, "%.2f", va_arg(ap, double));
                } else if (skip(&markup, "%%")) {
                        fputc('%', f);
                } else {
                        break; /* the remaining arguments cannot be found */
                }
        }
        va_end(ap);
}

void html_prose(FILE *f, const char *text) {
        const char *open, *close;

        for (; (open = strchr(text, '`')) && (close = strchr(open + 1, '`')); text = close + 1) {
                escape(f, text, (size_t)(open - text));
                fputs("<code>", f);
                escape(f, open + 1, (size_t)(close - open - 1));
                fputs("</code>", f);
        }
        escape(f, text, TEXT_MAX);
}

const char *html_tone(enum html_tone tone) {
        static const char *const classes[] = { "neutral", "good", "warning", "bad", "accent" };

        return classes[tone];
}

void html_badge(FILE *f, enum html_tone tone, const char *text) {
        html(f, "<span class=\"badge %s\">%s</span>", html_tone(tone), text);
}

void html_section(FILE *f, const char *id, const char *title) {
        html(f, "<section id=\"%s\"><h2>%s</h2>\n", id, title);
}

struct html_words html_duration(int64_t seconds) {
        static const struct {
                const char *name;
                int64_t seconds;
        } units[] = { { "days", DAY_S }, { "h", 3600 }, { "min", 60 }, { "s", 1 } };
        struct html_words w;
        size_t i = 0;

        while (i + 1 < ARRAY_SIZE(units) && seconds < 2 * units[i].seconds)
                i++;
        snprintf(w.v, sizeof w.v, "%lld %s", seconds > 0 ? (long long)(seconds / units[i].seconds) : 0,
                 units[i].name);
        return w;
}

struct html_words html_size(uint64_t bytes) {
        static const char *const units[] = { "KiB", "MiB", "GiB", "TiB" };
        double n = (double)bytes / 1024;
        struct html_words w;
        size_t i = 0;

        for (; i + 1 < ARRAY_SIZE(units) && n >= 1000; i++)
                n /= 1024;
        snprintf(w.v, sizeof w.v, "%.3g %s", n, units[i]);
        return w;
}

void html_time(FILE *f, int64_t time_s, int64_t now_s) {
        char date[32] = "", clock[16] = "";
        struct tm tm;

        if (gmtime_r(&(time_t){ time_s }, &tm)) {
                strftime(date, sizeof date, "%Y-%m-%d", &tm);
                strftime(clock, sizeof clock, "%H:%M:%S", &tm);
        }
        html(f, "<time datetime=\"%sT%sZ\">", date, clock);
        if (time_s / DAY_S != now_s / DAY_S)
                html(f, "%s ", date);
        html(f, "%s</time>", clock);
}
