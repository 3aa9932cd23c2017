/* The time window of --since and --until, as operators type it. The only input from outside is the time zone.
 *
 *   10m, -10m, 1h30m, 2d, "10 minutes ago"     before now
 *   now, today, yesterday, 2026-11-23          a day stands for its beginning
 *   14:05, "yesterday 14:05:30"                local time, unless Z, UTC or an offset follows
 *   2026-11-23T14:05:00.5+01:00, @1795439100   RFC 3339, and seconds since 1970
 *   "Mon 2026-11-23 14:05:00 CET", "Nov 23 14:05"   as systemctl, journalctl, date, kubectl and Go print them
 *
 * A time of day without a date is its most recent occurrence. In --until, it belongs to the day of --since if
 * --since is not a duration. A local time that occurs twice, when daylight saving time ends, selects the
 * larger window. */
#ifndef AGENT_LOGS_WINDOW_H
#define AGENT_LOGS_WINDOW_H

#include "agent/diagnostics/logs/query.h"

/* Sets q->since_ns and q->until_ns. Without `since` (NULL), the window begins ten minutes before `until` or
 * now. Without `until`, it has no end. Returns -EINVAL with *e (EXIT_INPUT) for an invalid time or an empty
 * window. */
[[nodiscard]] int log_window_parse(const char *since, const char *until, int64_t now_ns, struct log_query *q,
                                   struct error *e);
/* Tells whether the text is a duration such as "5M", which means minutes here but months in journalctl. */
bool log_window_may_be_months(const char *text);

#endif
