/* The building blocks of the status page. Text reaches the page only through html(), which escapes it. Pure.
 */
#ifndef AGENT_STATUS_HTML_H
#define AGENT_STATUS_HTML_H

#include "agent/base/util/macros.h"
#include <stdint.h>

/* Works like fprintf(), where `markup` is HTML and every %s is text: it is escaped, and its control
 * characters become spaces. The other conversions are %d, %lld, %.2f and %%. Attribute values need double
 * quotes. */
void html(FILE *f, const char *markup, ...) PRINTF_LIKE(2, 3);
/* Writes text in which `backticks` mark commands. */
void html_prose(FILE *f, const char *text);

/* The color of a state. A word always accompanies it. */
enum html_tone { HTML_NEUTRAL, HTML_GOOD, HTML_WARNING, HTML_BAD, HTML_ACCENT };
const char *html_tone(enum html_tone tone); /* its CSS class */
void html_badge(FILE *f, enum html_tone tone, const char *text);

/* Begins a section with a heading. End it with </section>. */
void html_section(FILE *f, const char *id, const char *title);

struct html_words {
        char v[40];
};
struct html_words html_duration(int64_t seconds); /* rounded down: "12 s", "5 min", "3 h", "364 days" */
struct html_words html_size(uint64_t bytes);      /* "1.5 GiB" */
/* Writes a <time> element in UTC. The date is omitted if it is the date of `now_s`. */
void html_time(FILE *f, int64_t time_s, int64_t now_s);

#endif
