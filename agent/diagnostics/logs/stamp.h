/* RFC 3339 timestamps, as container runtimes write them and as `triarch logs` prints them. */
#ifndef AGENT_LOGS_STAMP_H
#define AGENT_LOGS_STAMP_H

#include "agent/diagnostics/logs/query.h"

enum { LOG_STAMP_SIZE = 64, LOG_FIRST_YEAR = 1970, LOG_LAST_YEAR = 2261 };

/* Parses the timestamp at the start of the text, with any zone offset and any length of the fraction. Returns
 * its length, or 0 if there is none. Pure. */
size_t log_stamp_parse(const char *text, size_t size, int64_t *ret_ns);
/* Formats a time in the local time zone with milliseconds: "2026-11-23T11:00:00.123+01:00". Returns out. */
const char *log_stamp_local(int64_t ns, char out[LOG_STAMP_SIZE]);
/* Formats a time in UTC with nanoseconds: "2026-11-23T10:00:00.123456789Z". Returns out. */
const char *log_stamp_utc(int64_t ns, char out[LOG_STAMP_SIZE]);

#endif
