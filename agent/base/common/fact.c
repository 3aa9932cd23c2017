#include "agent/base/common/fact.h"
#include <stdarg.h>
#include <stdio.h>

/* JSON cannot hold half a character. */
PRINTF_LIKE(2, 0) static void set_reason(struct fact *f, const char *format, va_list ap) {
        size_t end = sizeof f->reason - 1;

        if (vsnprintf(f->reason, sizeof f->reason, format, ap) <= (int)end)
                return;
        while (end > 0 && (f->reason[end - 1] & 0xc0) == 0x80)
                end--;
        if (end > 0 && (f->reason[end - 1] & 0x80))
                end--;
        f->reason[end] = '\0';
}

struct fact fact_good(void) {
        return (struct fact){ .state = FACT_GOOD };
}

struct fact fact_bad(const char *format, ...) {
        struct fact f = { .state = FACT_BAD };
        va_list ap;

        va_start(ap, format);
        set_reason(&f, format, ap);
        va_end(ap);
        return f;
}

struct fact fact_unknown(enum fact_cause cause, const char *format, ...) {
        struct fact f = { .cause = cause };
        va_list ap;

        va_start(ap, format);
        set_reason(&f, format, ap);
        va_end(ap);
        return f;
}

struct fact fact_skipped(enum fact_cause cause) {
        return (struct fact){ .cause = cause };
}

bool fact_is_stale(int64_t age_s, int64_t limit_s) {
        return age_s > limit_s || age_s < -limit_s;
}

struct fact fact_aged(struct fact f, int64_t age_s, int64_t limit_s, const char *advice) {
        if (fact_is_stale(age_s, limit_s))
                f = fact_unknown(FACT_STALE, "%s", advice);
        f.age_s = age_s > 0 ? age_s : 0;
        return f;
}

bool fact_is_missing(const struct fact *f) {
        return f->state == FACT_UNKNOWN && f->cause < FACT_STARTING;
}

const char *fact_state_name(enum fact_state state) {
        static const char *const names[] = { "unknown", "good", "bad" };

        return names[state];
}

const char *fact_cause_name(enum fact_cause cause) {
        static const char *const names[] = { "unchecked",    "failed",   "stale",       "starting",
                                             "unprivileged", "disabled", "olderRelease" };

        return names[cause];
}
