/* The syntax of the times in --since and --until. window.h lists the forms and resolves them. */
#ifndef AGENT_LOGS_MOMENT_H
#define AGENT_LOGS_MOMENT_H

#include "agent/diagnostics/logs/query.h"
#include <time.h>

enum { MINUTE = 60, HOUR = 3600, DAY = 86400 };

/* A point in time as it was typed. */
struct moment {
        enum { EXACT, AGO, DATE, DAYS_AGO, TIME_OF_DAY } form;
        int64_t ns; /* EXACT: the time; AGO: the duration; otherwise the fraction of a second */
        int year, month, day, days_ago, hour, minute, second;
        bool zoned; /* offset_s applies instead of the local time zone */
        int offset_s;
        char zone[8];       /* an abbreviation without an offset, in lower case, or "" */
        bool klog;          /* from the header of a Kubernetes log line */
        bool may_be_months; /* "5M", which is read as minutes */
};

/* Parses a time. `today` supplies a missing year. Returns NULL, or why the text is invalid. Pure. */
const char *moment_parse(const char *text, const struct tm *today, struct moment *m);

#endif
