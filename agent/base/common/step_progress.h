/* The position of a long operation in its list of steps, as text and as JSON. Pure. */
#ifndef AGENT_BASE_STEP_PROGRESS_H
#define AGENT_BASE_STEP_PROGRESS_H

#include "agent/base/common/node_name.h"
#include <jansson.h>
#include <stdint.h>

enum { STEP_TASK = 256, STEP_WAITING = 640, STEP_TEXT = 1280, STEP_TIME = 32 };

struct step_progress {
        unsigned step, steps; /* counted from 1; step 0: nothing is in progress */
        char node[NODE_NAME_SIZE];
        char task[STEP_TASK];       /* what the step does: "take a snapshot" */
        char waiting[STEP_WAITING]; /* what it is waiting for, or "" */
        int64_t left_s;             /* an estimate for all remaining steps; negative: unknown */
};

/* Formats an estimate with no more precision than it has: "about 40 s", "about 7 min". */
const char *step_time_text(int64_t seconds, char out[STEP_TIME]);
/* Formats "host2: step 4 of 6, about 2 min left: " and what the step waits for, or else its task. */
const char *step_progress_text(const struct step_progress *p, char out[STEP_TEXT]);
/* Returns the object that docs/reference/json.md describes under "Progress", or JSON null. */
json_t *step_progress_json(const struct step_progress *p);
/* Appends an entry to the JSON array of an operation's steps. A negative duration is unknown. */
void step_list_add(json_t *list, size_t step, const char *node, const char *task, int64_t seconds);
/* Returns the sum of the known durations in such an array. */
int64_t step_list_seconds(const json_t *list);

#endif
