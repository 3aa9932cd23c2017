/* Evaluation of the clock state that chronyd or the kernel reports. */
#include "agent/base/clients/chrony.h"
#include "agent/base/common/time_text.h"
#include "agent/base/util/macros.h"
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <sys/timex.h>

constexpr double SLEW_MIN_S = 0.001;   /* a smaller change of the offset is noise */
constexpr double SILENT_MIN_S = 512.0; /* eight polls of 64 s */
constexpr double FUTURE_SLACK_S = 10.0;
constexpr double LOCAL_DISTANCE_S = 1.0;     /* chronyd uses the local reference beyond this error bound */
constexpr int KERNEL_MAXERROR_US = 16000000; /* NTP_PHASE_LIMIT: nothing disciplines the clock */
enum { LEAP_UNSYNCHRONISED = 3 };

/* Formats a duration for display, in milliseconds if it is below one second. */
static const char *format_seconds(double s, char out[32]) {
        if (fabs(s) < 1.0)
                snprintf(out, 32, "%.3f ms", s * 1e3);
        else
                snprintf(out, 32, "%.3f s", s);
        return out;
}

/* Formats the IP address of the source, or the four-letter ID of a reference clock. */
static const char *source_name(const struct chrony_tracking *t, char out[64]) {
        if (*t->source)
                snprintf(out, 64, "%s", t->source);
        else {
                size_t n = (size_t)snprintf(out, 64, "reference clock ");

                for (int shift = 24; shift >= 0; shift -= 8) {
                        int c = (int)(t->ref_id >> shift & 0xff);

                        if (isalnum(c))
                                out[n++] = (char)c;
                }
                out[n] = '\0';
        }
        return out;
}

static double seconds(struct timespec t) {
        return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

/* Accepts the leader of orphan mode, which has no source by design. chronyd reports its error as zero, which
 * would make it look better than any clock that still has a server. */
static bool judge_leader(const struct chrony_tracking *t, double limit, struct clock_state *s) {
        if (t->ref_id != CHRONY_REF_LOCAL || !*t->follower || fabs(t->correction) > limit)
                return false;
        s->verdict = CLOCK_GOOD;
        s->error_bound += LOCAL_DISTANCE_S;
        s->age = 0;
        snprintf(s->reason, sizeof s->reason, "no time server is reachable, and %s follows this clock",
                 t->follower);
        return true;
}

static bool judge_unsynchronised(const struct chrony_tracking *t, struct clock_state *s) {
        if (t->leap != LEAP_UNSYNCHRONISED && (t->ref_id != 0 || *t->source) && t->ref_id != CHRONY_REF_LOCAL)
                return false;
        s->verdict = CLOCK_UNSYNCHRONISED;
        snprintf(s->reason, sizeof s->reason, "%s",
                 t->ref_id == CHRONY_REF_LOCAL
                         ? "chronyd has no time source and uses only the local clock (local mode)"
                         : "chronyd is not synchronized to any time source");
        return true;
}

static bool is_silent(const struct chrony_tracking *t, const struct clock_state *s) {
        return s->age > SILENT_MIN_S && s->age > 3 * t->update_interval;
}

static bool judge_offset(const struct chrony_tracking *t, double limit, struct clock_state *s) {
        char a[32], b[32], source[64];

        if (fabs(t->correction) <= limit)
                return false;
        snprintf(s->reason, sizeof s->reason, "clock is %s %s %s, limit %s",
                 format_seconds(fabs(t->correction), a), t->correction > 0 ? "behind" : "ahead of",
                 source_name(t, source), format_seconds(limit, b));
        s->verdict = CLOCK_OFFSET;
        return true;
}

/* Applies the limit to the dispersion once there is no recent measurement. Before that, a large error bound
 * says nothing about this clock: a new chronyd adds a second to it every second until it knows the clock's
 * frequency, a distant server adds half of its round trip, and Windows servers announce ten seconds. */
static bool judge_silent(const struct chrony_tracking *t, double limit, struct clock_state *s) {
        char a[32], source[64];

        if (!is_silent(t, s) || fabs(t->correction) + t->root_dispersion <= limit)
                return false;
        snprintf(s->reason, sizeof s->reason, "clock may be off by %s (no update from %s for %.0f min)",
                 format_seconds(s->error_bound, a), source_name(t, source), s->age / 60);
        s->verdict = CLOCK_OFFSET;
        s->unverified = true;
        return true;
}

/* Detects an update in the future, which means that the clock was set back. An old update is not a fault:
 * chronyd continues with the frequency error that it has measured, and the error bound that it reports
 * grows in the meantime. */
static bool judge_ahead(const struct chrony_tracking *t, struct clock_state *s) {
        char a[32], source[64];

        if (s->age >= -FUTURE_SLACK_S - fabs(t->correction))
                return false;
        snprintf(s->reason, sizeof s->reason,
                 "last update from %s is %s in the future: the clock was set back", source_name(t, source),
                 format_seconds(-s->age, a));
        s->verdict = CLOCK_STALE;
        return true;
}

static void judge_good(const struct chrony_tracking *t, struct clock_state *s) {
        char a[32], b[32], source[64];
        int n;

        s->verdict = CLOCK_GOOD;
        n = snprintf(s->reason, sizeof s->reason, "clock is %s %s %s, error at most %s",
                     format_seconds(fabs(t->correction), a), t->correction > 0 ? "behind" : "ahead of",
                     source_name(t, source), format_seconds(s->error_bound, b));
        if (is_silent(t, s) && n > 0 && (size_t)n < sizeof s->reason)
                snprintf(s->reason + n, sizeof s->reason - (size_t)n, "; last update %.0f min ago",
                         s->age / 60);
}

void clock_judge(const struct chrony_tracking *t, struct timespec now, double max_offset,
                 struct clock_state *ret) {
        struct clock_state s = { .correction = t->correction, .from_chronyd = true };

        s.error_bound = fabs(t->correction) + t->root_dispersion + t->root_delay / 2;
        s.age = seconds(now) - seconds(t->ref_time);
        s.orphan = t->leap != LEAP_UNSYNCHRONISED && t->stratum >= CHRONY_ORPHAN_STRATUM;
        if (!judge_leader(t, max_offset, &s) && !judge_unsynchronised(t, &s) &&
            !judge_offset(t, max_offset, &s) && !judge_silent(t, max_offset, &s) && !judge_ahead(t, &s))
                judge_good(t, &s);
        if (clock_has_server(&s))
                source_name(t, s.source);
        *ret = s;
}

bool clock_is_wrong(const struct clock_state *s) {
        return s->verdict == CLOCK_OFFSET && !s->unverified;
}

bool clock_has_server(const struct clock_state *s) {
        return !s->orphan && (s->verdict == CLOCK_GOOD || clock_is_wrong(s));
}

bool clock_is_settling(const struct clock_state *before, const struct clock_state *s) {
        if (!s->from_chronyd)
                return false;
        if (!clock_is_wrong(s))
                return s->verdict == CLOCK_UNSYNCHRONISED;
        return !before || !clock_is_wrong(before) ||
               fabs(before->correction) - fabs(s->correction) > SLEW_MIN_S;
}

/* Uses only maxerror to detect whether a time daemon disciplines the clock, because STA_UNSYNC stays set
 * under a chronyd without rtcsync. maxerror is not compared with the limit, since it grows by 500 ppm
 * between updates. */
void clock_judge_kernel(const struct timex *tx, double max_offset, struct clock_state *ret) {
        struct clock_state s = { .error_bound = (double)tx->maxerror / 1e6 };
        char a[32], b[32];

        s.correction = (double)tx->offset / (tx->status & STA_NANO ? 1e9 : 1e6);
        if (tx->maxerror >= KERNEL_MAXERROR_US) {
                s.verdict = CLOCK_UNSYNCHRONISED;
                snprintf(s.reason, sizeof s.reason,
                         "chronyd is unreachable and the kernel clock is not synchronized");
        } else {
                s.verdict = fabs(s.correction) > max_offset ? CLOCK_OFFSET : CLOCK_GOOD;
                snprintf(s.reason, sizeof s.reason,
                         "chronyd is unreachable; the kernel reports the clock as %s %s, limit %s",
                         format_seconds(fabs(s.correction), a), s.correction > 0 ? "slow" : "fast",
                         format_seconds(max_offset, b));
        }
        *ret = s;
}

void clock_read_kernel(double max_offset, struct clock_state *ret) {
        struct timex tx = { .modes = 0 };

        if (adjtimex(&tx) >= 0) {
                clock_judge_kernel(&tx, max_offset, ret);
                return;
        }
        *ret = (struct clock_state){ .verdict = CLOCK_UNKNOWN };
        snprintf(ret->reason, sizeof ret->reason, "chronyd is unreachable and adjtimex failed: %s",
                 strerror(errno));
}

void clock_read(uint16_t port, unsigned timeout_ms, double max_offset, struct clock_state *ret) {
        struct chrony_tracking t;
        struct timespec now;

        if (chrony_query(port, timeout_ms, &t) < 0) {
                clock_read_kernel(max_offset, ret);
                return;
        }
        clock_gettime(CLOCK_REALTIME, &now);
        clock_judge(&t, now, max_offset, ret);
}

static struct timespec add_seconds(struct timespec t, double s) {
        time_t whole = (time_t)s;

        t.tv_sec += whole;
        t.tv_nsec += (long)((s - (double)whole) * 1e9 + (s < 0 ? -0.5 : 0.5));
        if (t.tv_nsec < 0) {
                t.tv_sec--;
                t.tv_nsec += 1000000000;
        }
        t.tv_sec += t.tv_nsec / 1000000000;
        t.tv_nsec %= 1000000000;
        return t;
}

void clock_both_times(const struct clock_state *s, struct timespec now, char *out, size_t size) {
        char system[TIME_TEXT_SIZE], source[TIME_TEXT_SIZE];

        time_text(now, system);
        time_text(add_seconds(now, s->correction), source);
        if (s->verdict == CLOCK_UNSYNCHRONISED || s->verdict == CLOCK_UNKNOWN)
                snprintf(out, size, "system clock %s, no time source to compare with", system);
        else
                snprintf(out, size, "system clock %s, time source says %s", system, source);
}
