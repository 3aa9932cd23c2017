#include "agent/diagnostics/logs/window.h"
#include "agent/diagnostics/logs/moment.h"
#include "agent/diagnostics/logs/stamp.h"
#include <strings.h>

enum { DEFAULT_S = 10 * MINUTE };

static struct tm local_time(time_t t) {
        struct tm tm = { .tm_zone = "" };

        localtime_r(&t, &tm);
        return tm;
}

static bool has_other_zone(const struct moment *m, time_t t) {
        return *m->zone && strcasecmp(m->zone, local_time(t).tm_zone) != 0;
}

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
        if (has_other_zone(m, seconds))
                seconds = from_local(tm, !late);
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

/* An abbreviation is understood only as the local one: CST is used in both Chicago and Shanghai. */
static const char *check_zone(const struct moment *m, time_t t) {
        if (has_other_zone(m, t))
                return "the zone is not this machine's at that time, and zone names are ambiguous. Replace "
                       "it with an offset such as +08:00";
        if (m->klog && !m->zoned && !*m->zone && local_time(t).tm_gmtoff != 0)
                return "static pods log in UTC, but the kubelet logs in local time. Append UTC or the local "
                       "zone";
        return NULL;
}

static int parse(const char *option, const char *text, int64_t now_ns, struct moment *m, struct error *e) {
        const struct tm today = local_time(now_ns / LOG_SECOND);
        const char *why = moment_parse(text, &today, m);

        if (!why)
                why = check_zone(m, resolve(m, now_ns, false) / LOG_SECOND);
        return why ? error_set(e, EXIT_INPUT, "%s: invalid time \"%.100s\": %s", option, text, why) : 0;
}

int log_window_parse(const char *since, const char *until, int64_t now_ns, struct log_query *q,
                     struct error *e) {
        char from_text[LOG_STAMP_SIZE], to_text[LOG_STAMP_SIZE];
        struct moment from = { .form = AGO }, to = { .form = AGO };
        int64_t from_ns, to_ns;
        int r;

        tzset();
        if ((since && (r = parse("--since", since, now_ns, &from, e)) < 0) ||
            (until && (r = parse("--until", until, now_ns, &to, e)) < 0))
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

bool log_window_may_be_months(const char *text) {
        struct moment m;

        return !moment_parse(text, &(struct tm){ 0 }, &m) && m.may_be_months;
}
