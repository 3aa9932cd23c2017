#include "agent/diagnostics/logs/stamp.h"
#include <time.h>

enum { DATE_AND_TIME = sizeof "2026-11-23T10:00:00" - 1, OFFSET = sizeof "+01:00" - 1 };

/* Returns the value of two decimal digits, or a number above 99. */
static unsigned two_digits(const char *s) {
        unsigned high = (unsigned)(s[0] - '0'), low = (unsigned)(s[1] - '0');

        return high < 10 && low < 10 ? high * 10 + low : 10000;
}

/* Counts the days since 1970. This runs for every line, and timegm() takes a lock and is ten times slower. */
static int64_t days_since_1970(int64_t year, unsigned month, unsigned day) {
        static const int before[] = { 0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334 };
        const int64_t last = month > 2 ? year : year - 1; /* the last year whose February is over */
        const int64_t leap_days_before_1970 = 477;

        return (year - 1970) * 365 + last / 4 - last / 100 + last / 400 - leap_days_before_1970 +
               before[month - 1] + day - 1;
}

static bool parse_seconds(const char *s, int64_t *ret) {
        unsigned year = two_digits(s) * 100 + two_digits(s + 2), month = two_digits(s + 5),
                 day = two_digits(s + 8), hour = two_digits(s + 11), minute = two_digits(s + 14),
                 second = two_digits(s + 17);

        if (s[4] != '-' || s[7] != '-' || s[10] != 'T' || s[13] != ':' || s[16] != ':' ||
            year < LOG_FIRST_YEAR - 1 || year > LOG_LAST_YEAR || month < 1 || month > 12 || day < 1 ||
            day > 31 || hour > 23 || minute > 59 || second > 60)
                return false;
        *ret = ((days_since_1970(year, month, day) * 24 + hour) * 60 + minute) * 60 + second;
        return true;
}

size_t log_stamp_parse(const char *text, size_t size, int64_t *ret_ns) {
        int64_t seconds, fraction = 0, scale = LOG_SECOND;
        size_t at = DATE_AND_TIME;

        if (size <= at || !parse_seconds(text, &seconds))
                return 0;
        if (text[at] == '.')
                for (at++; at < size && text[at] >= '0' && text[at] <= '9'; at++)
                        fraction += (text[at] - '0') * (scale /= 10);
        if (at < size && text[at] == 'Z')
                at++;
        else if (size - at >= OFFSET && (text[at] == '+' || text[at] == '-') && text[at + 3] == ':') {
                int64_t hours = two_digits(text + at + 1), minutes = two_digits(text + at + 4);

                if (hours > 23 || minutes > 59)
                        return 0;
                seconds -= (text[at] == '+' ? 60 : -60) * (hours * 60 + minutes);
                at += OFFSET;
        } else
                return 0;
        *ret_ns = seconds * LOG_SECOND + fraction;
        return at;
}

static struct timespec split(int64_t ns) {
        struct timespec t = { (time_t)(ns / LOG_SECOND), (long)(ns % LOG_SECOND) };

        return t.tv_nsec < 0 ? (struct timespec){ t.tv_sec - 1, t.tv_nsec + (long)LOG_SECOND } : t;
}

const char *log_stamp_local(int64_t ns, char out[LOG_STAMP_SIZE]) {
        struct timespec t = split(ns);
        struct tm tm = { 0 };
        size_t n = strftime(out, LOG_STAMP_SIZE, "%Y-%m-%dT%H:%M:%S", localtime_r(&t.tv_sec, &tm));
        unsigned ms = (unsigned)(t.tv_nsec / 1000000), minutes = (unsigned)labs(tm.tm_gmtoff / 60);

        if (minutes == 0)
                snprintf(out + n, LOG_STAMP_SIZE - n, ".%03uZ", ms);
        else
                snprintf(out + n, LOG_STAMP_SIZE - n, ".%03u%c%02u:%02u", ms, tm.tm_gmtoff < 0 ? '-' : '+',
                         minutes / 60, minutes % 60);
        return out;
}

const char *log_stamp_utc(int64_t ns, char out[LOG_STAMP_SIZE]) {
        struct timespec t = split(ns);
        struct tm tm = { 0 };
        size_t n = strftime(out, LOG_STAMP_SIZE, "%Y-%m-%dT%H:%M:%S", gmtime_r(&t.tv_sec, &tm));

        snprintf(out + n, LOG_STAMP_SIZE - n, ".%09ldZ", t.tv_nsec);
        return out;
}
