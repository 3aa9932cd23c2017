#include "agent/logs/window.h"
#include "agent/logs/stamp.h"
#include <ctype.h>
#include <time.h>

#define FULL_WIDTH_COLON "\xef\xbc\x9a" /* what Chinese and Japanese input methods produce */

enum { TEXT_MAX = 100, MINUTE = 60, HOUR = 3600, DAY = 86400, DEFAULT_S = 10 * MINUTE };

/* A point in time as it was typed. */
struct moment {
        enum { EXACT, AGO, DATE, DAYS_AGO, TIME_OF_DAY } form;
        int64_t ns; /* EXACT: the time; AGO: the duration; otherwise the fraction of a second */
        int year, month, day, days_ago, hour, minute, second;
        bool zoned;
        int offset_s;
};

/* ---- syntax ---- */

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
        size_t n = strspn(*s, "abcdefghijklmnopqrstuvwxyz");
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
                if (!(unit = take_unit(&s)) || __builtin_mul_overflow(amount, unit, &ns) ||
                    __builtin_add_overflow(m->ns, ns, &m->ns))
                        return false;
                take(&s, " ");
        } while (*s && strcmp(s, "ago") != 0);
        return true;
}

static bool take_date(const char **text, struct moment *m) {
        const char *s = *text;
        struct tm tm = { 0 };

        if (!take_number(&s, 4, 4, &m->year) || !(take(&s, "-") || take(&s, "/")) ||
            !take_number(&s, 1, 2, &m->month) || !(take(&s, "-") || take(&s, "/")) ||
            !take_number(&s, 1, 2, &m->day) || m->year < LOG_FIRST_YEAR || m->year > LOG_LAST_YEAR)
                return false;
        tm.tm_year = m->year - 1900, tm.tm_mon = m->month - 1, tm.tm_mday = m->day;
        timegm(&tm); /* turns 30 February into a day in March */
        if (tm.tm_mon != m->month - 1 || tm.tm_mday != m->day)
                return false;
        *text = s;
        return true;
}

static bool take_clock(const char **s, struct moment *m) {
        if (!take_number(s, 1, 2, &m->hour) || !take(s, ":") || !take_number(s, 2, 2, &m->minute))
                return false;
        if (take(s, ":")) {
                if (!take_number(s, 2, 2, &m->second))
                        return false;
                m->ns = take_fraction(s);
        }
        return m->minute < 60 && m->second <= 60 && m->hour * HOUR + m->minute * MINUTE + m->second <= DAY;
}

/* Parses the rest of the text: nothing, "z", "utc", an offset such as "+0530", or "utc+8". */
static bool parse_zone(const char *s, struct moment *m) {
        int hours, minutes = 0, sign;

        take(&s, " ");
        m->zoned = *s != '\0';
        if (!*s || !strcmp(s, "z") || ((take(&s, "utc") || take(&s, "gmt")) && !*s))
                return true;
        if (!(sign = take(&s, "+") ? 1 : -take(&s, "-")) || !take_number(&s, 1, 2, &hours))
                return false;
        if ((take(&s, ":") || *s) && !take_number(&s, 2, 2, &minutes))
                return false;
        m->offset_s = sign * (hours * HOUR + minutes * MINUTE);
        return !*s && hours < 24 && minutes < 60;
}

static bool parse_calendar(const char *s, struct moment *m) {
        bool yesterday = take(&s, "yesterday");

        *m = (struct moment){ .form = DAYS_AGO, .days_ago = yesterday };
        if (!yesterday && !take(&s, "today"))
                m->form = take_date(&s, m) ? DATE : TIME_OF_DAY;
        if (m->form != TIME_OF_DAY) {
                if ((*s != ' ' && *s != 't') || !isdigit((unsigned char)s[1]))
                        return parse_zone(s, m);
                s++;
        }
        return take_clock(&s, m) && parse_zone(s, m);
}

/* Converts the text to lower case with single spaces between its words. Returns false if it is too long. */
static bool normalize(const char *s, char out[TEXT_MAX + 1]) {
        size_t n = 0;

        while (*s && n < TEXT_MAX) {
                if (take(&s, FULL_WIDTH_COLON))
                        out[n++] = ':';
                else if (!isspace((unsigned char)*s++))
                        out[n++] = (char)tolower((unsigned char)s[-1]);
                else if (n > 0 && out[n - 1] != ' ')
                        out[n++] = ' ';
        }
        out[n > 0 && out[n - 1] == ' ' ? n - 1 : n] = '\0';
        return !*s;
}

static int parse(const char *option, const char *text, struct moment *m, struct error *e) {
        char clean[TEXT_MAX + 1] = "";
        const char *s = clean;

        *m = (struct moment){ .form = AGO };
        if (normalize(text, clean)) {
                if (!strcmp(s, "now") || parse_ago(s, m) || parse_calendar(s, m))
                        return 0;
                *m = (struct moment){ .form = EXACT };
                if (take(&s, "@") && take_amount(&s, &m->ns) && !*s)
                        return 0;
        }
        return error_set(e, EXIT_INPUT,
                         "%s: invalid time \"%.100s\": expected a duration such as 10m, 2h or 1d, or a time "
                         "such as 14:05, yesterday, \"2026-11-23 14:05\" or 2026-11-23T14:05:00Z",
                         option, text);
}

/* ---- the calendar ---- */

/* Converts a local time. One that occurs twice gives its first occurrence, or the second if `late` is set. */
static time_t from_local(struct tm tm, bool late) {
        struct tm summer = tm, winter = tm;
        time_t a, b;

        summer.tm_isdst = 1, winter.tm_isdst = 0, tm.tm_isdst = -1;
        a = mktime(&summer), b = mktime(&winter);
        /* In a zone without summer time, an older glibc fails and leaves tm_isdst as it is. */
        if (a != -1 && b != -1 && summer.tm_isdst == 1 && winter.tm_isdst == 0)
                return late == (a > b) ? a : b;
        return mktime(&tm);
}

/* Returns the moment's time on its own date or, if it has none, `days` after the day of day_ns. */
static int64_t on_day(const struct moment *m, int64_t day_ns, int days, bool late) {
        time_t day = (time_t)(day_ns / LOG_SECOND) + m->offset_s;
        struct tm tm = { .tm_year = m->year - 1900, .tm_mon = m->month - 1, .tm_mday = m->day };
        int64_t seconds;

        if (m->form != DATE)
                (m->zoned ? gmtime_r : localtime_r)(&day, &tm);
        tm.tm_mday += days, tm.tm_hour = m->hour, tm.tm_min = m->minute, tm.tm_sec = m->second;
        seconds = m->zoned ? timegm(&tm) - m->offset_s : from_local(tm, late);
        return seconds < LOG_FOREVER / LOG_SECOND ? seconds * LOG_SECOND + m->ns : LOG_FOREVER;
}

static int64_t resolve(const struct moment *m, int64_t now_ns, bool late) {
        if (m->form == EXACT)
                return m->ns;
        if (m->form == AGO)
                return now_ns - m->ns;
        if (m->form == TIME_OF_DAY)
                return on_day(m, now_ns, on_day(m, now_ns, 0, false) > now_ns ? -1 : 0, late);
        return on_day(m, now_ns, -m->days_ago, late);
}

/* Resolves a time of day in --until. "23:50" until "00:10" crosses midnight. "14:05" until "14:00" is a
 * mistake, and does not end tomorrow. */
static int64_t after_since(const struct moment *m, int64_t since_ns, int64_t now_ns) {
        int64_t same_day = on_day(m, since_ns, 0, true), next_day = on_day(m, since_ns, 1, true);
        bool plausible = next_day <= now_ns || next_day - since_ns <= LOG_SECOND * 12 * HOUR;

        return same_day < since_ns && plausible ? next_day : same_day;
}

int log_window_parse(const char *since, const char *until, int64_t now_ns, struct log_query *q,
                     struct error *e) {
        char from_text[LOG_STAMP_SIZE], to_text[LOG_STAMP_SIZE];
        struct moment from = { .form = AGO }, to = { .form = AGO };
        int64_t from_ns, to_ns;
        int r;

        tzset();
        if ((since && (r = parse("--since", since, &from, e)) < 0) ||
            (until && (r = parse("--until", until, &to, e)) < 0))
                return r;
        from_ns = resolve(&from, now_ns, false);
        to_ns = to.form == TIME_OF_DAY && from.form != AGO ? after_since(&to, from_ns, now_ns)
                                                           : resolve(&to, now_ns, true);
        q->until_ns = !until ? LOG_FOREVER : to_ns > 0 ? to_ns : 0;
        if (!since)
                from_ns = (until ? q->until_ns : now_ns) - DEFAULT_S * LOG_SECOND;
        q->since_ns = from_ns > 0 ? from_ns : 0;
        if (q->since_ns < q->until_ns)
                return 0;
        return error_set(e, EXIT_INPUT, "--until (%s) must be later than --since (%s)",
                         log_stamp_local(q->until_ns, to_text), log_stamp_local(q->since_ns, from_text));
}
