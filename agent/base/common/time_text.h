/* The text format of wall clock times, for both human and machine readers. Pure. */
#ifndef AGENT_BASE_TIME_TEXT_H
#define AGENT_BASE_TIME_TEXT_H

#include <time.h>

enum { TIME_TEXT_SIZE = 40 };
/* Formats the time as UTC with milliseconds (RFC 3339): "2026-11-23T10:00:00.123Z". A time outside the
 * range of dates becomes "N s since 1970". Returns out. */
const char *time_text(struct timespec t, char out[TIME_TEXT_SIZE]);
/* Parses such a text, with or without the fraction, into seconds since 1970. Returns 0 if it is not a time.
 */
time_t time_text_seconds(const char *text);

#endif
