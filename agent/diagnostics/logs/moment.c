#include "agent/diagnostics/logs/moment.h"
#include "agent/diagnostics/logs/stamp.h"
#include <ctype.h>
#include <stdckdint.h>

#define DIGITS  "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyz"
/* What Chinese and Japanese input methods and locales produce. */
#define FULL_WIDTH_COLON "\xef\xbc\x9a"
#define FULL_WIDTH_SPACE "\xe3\x80\x80"
#define CJK_YEAR         "\xe5\xb9\xb4"
#define CJK_MONTH        "\xe6\x9c\x88"
#define CJK_DAY          "\xe6\x97\xa5"
#define CJK_WEEKDAY      "\xe6\x98\x9f\xe6\x9c\x9f" /* followed by one character */
/* What web pages contain. */
#define NO_BREAK_SPACE "\xc2\xa0"
#define NARROW_SPACE   "\xe2\x80\xaf"

enum { TEXT_MAX = 100, EPOCH_DIGITS = 10 };

static const char unknown_form[] = "expected a duration such as 10m, 2h or 1d, or a time such as 14:05, "
                                   "yesterday, \"2026-11-23 14:05\" or 2026-11-23T14:05:00Z";
static const char *const months[] = { "january",  "february", "march",  "april",     "may",
                                      "june",     "july",     "august", "september", "october",
                                      "november", "december", NULL };
static const char *const weekdays[] = { "sunday",   "monday", "tuesday",  "wednesday",
                                        "thursday", "friday", "saturday", NULL };

/* Consumes `word` if the text begins with it. */
static bool take(const char **s, const char *word) {
        size_t n = strlen(word);

        if (strncmp(*s, word, n) != 0)
                return false;
        *s += n;
        return true;
}

static bool take_number(const char **s, int least_digits, int most_digits, int *ret) {
        int n = 0;

        for (*ret = 0; n < most_digits && isdigit((unsigned char)**s); n++, ++*s)
                *ret = *ret * 10 + (**s - '0');
        return n >= least_digits;
}

/* Consumes an optional decimal fraction, and returns it in billionths. */
static int64_t take_fraction(const char **s) {
        int64_t value = 0, scale = LOG_SECOND;

        if ((**s == '.' || **s == ',') && isdigit((unsigned char)(*s)[1]))
                for (++*s; isdigit((unsigned char)**s); ++*s)
                        value += (**s - '0') * (scale /= 10);
        return value;
}

/* Consumes a number with an optional fraction, and returns it in billionths. */
static bool take_amount(const char **s, int64_t *ret) {
        int64_t whole = 0;

        if (!isdigit((unsigned char)**s))
                return false;
        for (; isdigit((unsigned char)**s); ++*s)
                if ((whole = whole * 10 + (**s - '0')) >= LOG_FOREVER / LOG_SECOND)
                        return false;
        *ret = whole * LOG_SECOND + take_fraction(s);
        return true;
}

/* Consumes a unit of time, and returns its length in seconds, or 0 if it is unknown. */
static int take_unit(const char **s) {
        static const struct {
                const char *names;
                int seconds;
        } units[] = {
                { " s sec secs second seconds ", 1 }, { " m min mins minute minutes ", MINUTE },
                { " h hr hrs hour hours ", HOUR },    { " d day days ", DAY },
                { " w week weeks ", 7 * DAY },
        };
        size_t n = strspn(*s, LETTERS);
        char word[TEXT_MAX + 3];

        snprintf(word, sizeof word, " %.*s ", (int)n, *s);
        *s += n;
        for (size_t i = 0; i < ARRAY_SIZE(units); i++)
                if (strstr(units[i].names, word))
                        return units[i].seconds;
        return 0;
}

static bool parse_ago(const char *s, struct moment *m) {
        *m = (struct moment){ .form = AGO };
        take(&s, "-");
        do {
                int64_t amount, ns;
                int unit;

                if (!take_amount(&s, &amount))
                        return false;
                take(&s, " ");
                if (!(unit = take_unit(&s)) || ckd_mul(&ns, amount, unit) || ckd_add(&m->ns, m->ns, ns))
                        return false;
                take(&s, " ");
        } while (*s && strcmp(s, "ago") != 0);
        return true;
}

/* Parses seconds since 1970, or the milliseconds of Grafana, the microseconds of journald, or nanoseconds. */
static bool parse_epoch(const char *s, struct moment *m) {
        bool marked = take(&s, "@");
        size_t n = strspn(s, DIGITS);
        char seconds[TEXT_MAX + 2];

        *m = (struct moment){ .form = EXACT };
        if (!marked && (n < EPOCH_DIGITS || *s != '1')) /* 2026112314 is more likely a date */
                return false;
        if (n == EPOCH_DIGITS + 3 || n == EPOCH_DIGITS + 6 || n == EPOCH_DIGITS + 9) {
                snprintf(seconds, sizeof seconds, "%.10s.%.20s", s, s + EPOCH_DIGITS);
                s = seconds;
        }
        return take_amount(&s, &m->ns) && !*s;
}

/* Consumes a name or its first three letters or more. Returns its position from 1, or 0. */
static int take_name(const char **s, const char *const *names) {
        size_t n = strspn(*s, LETTERS);

        for (int i = 0; n >= 3 && names[i]; i++)
                if (!strncmp(*s, names[i], n)) {
                        *s += n;
                        return i + 1;
                }
        return 0;
}

/* Consumes what one character of a pattern stands for. The letters are those of strftime(3). */
static bool take_field(const char **s, char field, struct moment *m) {
        switch (field) {
        case 'Y':
                return take_number(s, 4, 4, &m->year) && m->year > 0;
        case 'm':
                return take_number(s, 1, 2, &m->month);
        case 'b':
                return (m->month = take_name(s, months)) > 0;
        case 'd':
                return take_number(s, 1, 2, &m->day);
        case '-':
                return take(s, "-") || take(s, "/") || take(s, ".");
        case '_': /* an optional space */
                take(s, " ");
                return true;
        case 'L': /* klog's severity */
                m->klog = take(s, "i") || take(s, "w") || take(s, "e") || take(s, "f");
                return m->klog && strspn(*s, DIGITS) == 4;
        default:
                return take(s, (char[]){ field, '\0' });
        }
}

/* Consumes text that matches the whole pattern, or changes nothing. */
static bool take_pattern(const char **text, const char *pattern, struct moment *m) {
        struct moment found = *m;
        const char *s = *text;

        for (; *pattern; pattern++)
                if (!take_field(&s, *pattern, &found))
                        return false;
        *text = s;
        *m = found;
        return true;
}

/* 03/04/2026 is not accepted, because the order of day and month differs between countries. */
static bool take_date(const char **s, struct moment *m) {
        static const char *const patterns[] = { "Y-m-d",
                                                "b d Y",
                                                "b d",
                                                "d b Y",
                                                "d-b-Y",
                                                "d b",
                                                "Lmd",
                                                ("Y" CJK_YEAR "_m" CJK_MONTH "_d" CJK_DAY),
                                                ("m" CJK_MONTH " d") };

        for (size_t i = 0; i < ARRAY_SIZE(patterns); i++)
                if (take_pattern(s, patterns[i], m))
                        return true;
        return false;
}

static const char *complete_date(struct moment *m, int weekday, const struct tm *today) {
        struct tm tm = { .tm_mon = m->month - 1, .tm_mday = m->day };

        if (!m->year)
                m->year = today->tm_year + 1900 - (tm.tm_mon > today->tm_mon);
        if (m->year < LOG_FIRST_YEAR || m->year > LOG_LAST_YEAR)
                return "the year is out of range";
        tm.tm_year = m->year - 1900;
        timegm(&tm); /* turns 30 February into a day in March */
        if (tm.tm_mon != m->month - 1 || tm.tm_mday != m->day)
                return "that date does not exist";
        return weekday && weekday != tm.tm_wday + 1 ? "the weekday does not match the date" : NULL;
}

static bool take_clock(const char **s, struct moment *m) {
        if (!take_number(s, 1, 2, &m->hour) || !take(s, ":") || !take_number(s, 2, 2, &m->minute))
                return false;
        if (take(s, ":")) {
                if (!take_number(s, 2, 2, &m->second))
                        return false;
                m->ns = take_fraction(s);
        }
        if (m->hour >= 1 && m->hour <= 12) {
                if (take(s, " am") || take(s, "am"))
                        m->hour %= 12;
                else if (take(s, " pm") || take(s, "pm"))
                        m->hour = m->hour % 12 + 12;
        }
        return m->minute < 60 && m->second <= 60 && m->hour * HOUR + m->minute * MINUTE + m->second <= DAY;
}

/* Tells whether `s`, which follows the time, can be the end of a range: 09:00-10:00, 14:05-10 or 9:30-10. */
static bool is_range(const char *s, const struct moment *m) {
        int first, second;

        if (!take(&s, "-") || !take_number(&s, 1, 2, &first))
                return false;
        if (!take(&s, ":") || !take_number(&s, 2, 2, &second))
                return !*s && (first > m->minute || first > m->hour);
        return ((first - m->hour) * HOUR + (second - m->minute) * MINUTE + DAY) % DAY <= DAY / 2;
}

/* Consumes an offset that some time zone has. */
static bool take_offset(const char **s, struct moment *m) {
        int sign = *(*s)++ == '-' ? -1 : 1, hours, minutes = 0;

        if (!take_number(s, 1, 2, &hours) ||
            ((take(s, ":") || isdigit((unsigned char)**s)) && !take_number(s, 2, 2, &minutes)))
                return false;
        m->zoned = true;
        m->offset_s = sign * (hours * HOUR + minutes * MINUTE);
        return minutes < 60 && minutes % 15 == 0 && m->offset_s >= -12 * HOUR && m->offset_s <= 14 * HOUR;
}

/* Consumes an optional zone: "z", "utc", "utc+8", "+0530", "cet", or Go's "+0100 cet" and "+0800 +08". */
static bool take_zone(const char **s, struct moment *m) {
        size_t n;

        take(s, " ");
        m->zoned = take(s, "utc") || take(s, "gmt") || take(s, "z");
        if (**s == '+' || **s == '-') {
                struct moment name = { 0 };

                if (!take_offset(s, m))
                        return false;
                if (take(s, " ") && (**s == '+' || **s == '-'))
                        return take_offset(s, &name) && name.offset_s == m->offset_s;
        }
        n = strspn(*s, LETTERS);
        if (n < 3 || n > 5)
                return n == 0;
        if (!m->zoned)
                memcpy(m->zone, *s, n);
        *s += n;
        return true;
}

/* Parses what follows the time of day. date(1) prints the year after the zone, and OpenSSL before it. */
static bool parse_zone_and_year(const char *s, struct moment *m) {
        if (m->form == DATE && !m->year)
                take_pattern(&s, " Y", m);
        if (!take_zone(&s, m))
                return false;
        if (m->form == DATE && !m->year)
                take_pattern(&s, "_Y", m);
        /* systemctl appends "; 5min ago", and Go its monotonic clock. */
        return !*s || take(&s, "; ") || take(&s, " m=+");
}

static const char *parse_calendar(const char *s, const struct tm *today, struct moment *m) {
        int weekday = take_name(&s, weekdays);
        bool yesterday = take(&s, "yesterday"), from_program = false;

        if (weekday)
                take(&s, " ");
        *m = (struct moment){ .form = DAYS_AGO, .days_ago = yesterday };
        if (!yesterday && !take(&s, "today"))
                m->form = take_date(&s, m) ? DATE : TIME_OF_DAY;
        if (m->form == DATE && !strncmp(s, " @ ", strlen(" @ "))) /* Kibana */
                take(&s, " @");
        if (m->form == TIME_OF_DAY || (*s && strchr(" t:", *s) && isdigit((unsigned char)s[1]))) {
                from_program = *s == 't' || strspn(s + (*s == ' '), DIGITS ":") > strlen("14:05");
                s += m->form != TIME_OF_DAY;
                if (!take_clock(&s, m))
                        return unknown_form;
        }
        if (!from_program && is_range(s, m))
                return "the part after \"-\" can be the end of a range or a time zone. Give the end with "
                       "--until, or write the zone as in \"09:00 UTC-10\"";
        if (!parse_zone_and_year(s, m) || (weekday && m->form != DATE))
                return unknown_form;
        return m->form == DATE ? complete_date(m, weekday, today) : NULL;
}

/* Consumes white space, or the punctuation that is copied together with a time. */
static bool take_separator(const char **s) {
        if (take(s, CJK_WEEKDAY)) { /* date(1) prints it between the day and the time */
                *s += strnlen(*s, strlen(CJK_DAY));
                return true;
        }
        if (isspace((unsigned char)**s) || strchr("[]\"", **s) ||
            (**s == ',' && !isdigit((unsigned char)(*s)[1]))) {
                ++*s;
                return true;
        }
        return take(s, FULL_WIDTH_SPACE) || take(s, NO_BREAK_SPACE) || take(s, NARROW_SPACE);
}

/* Converts the text to lower case with single spaces between its words. Returns false if it is too long. */
static bool normalize(const char *s, char out[TEXT_MAX + 1]) {
        size_t n = 0;

        while (*s && n < TEXT_MAX) {
                if (take(&s, FULL_WIDTH_COLON))
                        out[n++] = ':';
                else if (!take_separator(&s))
                        out[n++] = (char)tolower((unsigned char)*s++);
                else if (n > 0 && out[n - 1] != ' ')
                        out[n++] = ' ';
        }
        out[n > 0 && out[n - 1] == ' ' ? n - 1 : n] = '\0';
        return !*s;
}

/* "1M" is a month for journalctl and Grafana. In "1H30M", it is safe to assume minutes. */
static bool may_be_months(const char *text) {
        const char *unit = text + strcspn(text, DIGITS);

        unit += strspn(unit, DIGITS " .");
        return *unit == 'M' && (!unit[1] || unit[1] == ' ');
}

const char *moment_parse(const char *text, const struct tm *today, struct moment *m) {
        char clean[TEXT_MAX + 1] = "";
        const char *s = clean;

        *m = (struct moment){ .form = AGO };
        if (!normalize(text, clean))
                return unknown_form;
        if (!strcmp(s, "now") || parse_epoch(s, m))
                return NULL;
        take(&s, "now-");
        if (!parse_ago(s, m))
                return parse_calendar(clean, today, m);
        m->may_be_months = may_be_months(text);
        return m->may_be_months && s != clean /* "now-1M" is from Grafana */
                       ? "\"M\" can mean minutes or months. Write \"m\" for minutes, or \"d\" for days"
                       : NULL;
}
