/* What is found before a change begins, as a JSON array of {"level", "text"}. Each text says what to do. */
#ifndef AGENT_ROLLOUT_FINDING_H
#define AGENT_ROLLOUT_FINDING_H

#include "agent/base/error.h"
#include "agent/base/jread.h"

enum finding_level { FINDING_NOTE, FINDING_WARNING, FINDING_ERROR /* the change does not begin */ };

/* list may be NULL. Each text once, without secrets. */
void finding_add(json_t *list, enum finding_level level, const char *fmt, ...) PRINTF_LIKE(3, 4);
void finding_add_error(json_t *list, const struct error *e);
/* The text of the first error; NULL: there is none. Borrowed. */
const char *finding_first_error(const json_t *list);

/* As JSON can hold it: what is no UTF-8, or hidden, becomes a blank. Lines stay. */
json_t *finding_string(const char *text);

#endif
