/* The output of a command that goes through steps. A terminal gets one progress line that is updated in
 * place, other outputs get a line for each change, and `-o json` prints one event per line
 * (docs/reference/json.md, "Events"). */
#ifndef AGENT_CLI_COMMON_REPORTER_H
#define AGENT_CLI_COMMON_REPORTER_H

#include "agent/base/common/step_progress.h"
#include "agent/base/common/wait.h"
#include "agent/base/util/macros.h"
#include <stdio.h>

struct reporter {
        FILE *out; /* set by the caller, like `json`; the rest starts as zero */
        bool json;
        struct step_progress last;
        struct waiting repeat; /* until an unchanged line is printed again */
        char drawn[STEP_TEXT]; /* the terminal's progress line, or "" */
};

/* Prints the list of steps (step_list_add()) and their expected duration. `excluded` completes "not
 * counting". */
void reporter_steps(struct reporter *r, json_t *steps, const char *excluded);
/* Shows the progress if it has changed. Call it as often as you like. */
void reporter_progress(struct reporter *r, const struct step_progress *p);
/* Prints a line that stays. In JSON, it is the "message" of an event of that type. */
void reporter_say(struct reporter *r, const char *event, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* In JSON, prints an event with the fields of `o`; otherwise only erases the progress line. Consumes `o`. */
void reporter_event(struct reporter *r, const char *event, json_t *o);
/* Erases the progress line. Call it before any other output. */
void reporter_clear(struct reporter *r);

#endif
