/* The findings of the checks before a change begins, as a JSON array of {"level", "text"}. Each text says
 * what to do. */
#ifndef AGENT_ROLLOUT_FINDING_H
#define AGENT_ROLLOUT_FINDING_H

#include "agent/base/common/error.h"
#include "agent/base/common/jread.h"

enum finding_level { FINDING_NOTE, FINDING_WARNING, FINDING_ERROR /* blocks the change */ };
extern const char *const finding_levels[];

/* Adds a finding, with secrets removed. Duplicates are dropped. `list` may be NULL. */
void finding_add(json_t *list, enum finding_level level, const char *fmt, ...) PRINTF_LIKE(3, 4);
void finding_add_error(json_t *list, const struct error *e);
/* Returns the text of the first error, or NULL if there is none. Borrowed. */
const char *finding_first_error(const json_t *list);

/* Iterates over the texts of one level. *at starts as 0. */
const char *finding_next(const json_t *list, enum finding_level level, size_t *at);
/* Replace invalid UTF-8 and invisible characters other than line breaks by spaces: in place, or in a copy. */
char *finding_clean(char *text);
json_t *finding_string(const char *text);

#endif
