#include "agent/base/common/step_progress.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"

const char *step_time_text(int64_t seconds, char out[STEP_TIME]) {
        if (seconds <= 90)
                snprintf(out, STEP_TIME, "about %d s", seconds <= 10 ? 10 : (int)(seconds + 9) / 10 * 10);
        else
                snprintf(out, STEP_TIME, "about %lld min", (long long)(seconds + 30) / 60);
        return out;
}

const char *step_progress_text(const struct step_progress *p, char out[STEP_TEXT]) {
        char time[STEP_TIME], left[STEP_TIME + 8] = "";

        if (p->left_s >= 0)
                snprintf(left, sizeof left, ", %s left", step_time_text(p->left_s, time));
        snprintf(out, STEP_TEXT, "%s: step %u of %u%s: %s", p->node, p->step, p->steps, left,
                 *p->waiting ? p->waiting : p->task);
        clean_blank(out);
        return out;
}

static json_t *seconds_json(int64_t seconds) {
        return seconds < 0 ? json_null() : json_integer(seconds);
}

json_t *step_progress_json(const struct step_progress *p) {
        struct step_progress clean = *p;
        char text[STEP_TEXT];

        if (p->step == 0)
                return json_null();
        clean_blank(clean.waiting); /* it may have been cut in the middle of a character */
        return json_pack("{s:i, s:i, s:s, s:s, s:s, s:o, s:s}", "step", (int)p->step, "steps", (int)p->steps,
                         "node", p->node, "task", p->task, "waitingFor", clean.waiting, "secondsLeft",
                         seconds_json(p->left_s), "text", step_progress_text(p, text));
}

void step_list_add(json_t *list, size_t step, const char *node, const char *task, int64_t seconds) {
        json_array_append_new(list, json_pack("{s:i, s:s?, s:s, s:o}", "step", (int)step, "node", node,
                                              "task", task, "seconds", seconds_json(seconds)));
}

int64_t step_list_seconds(const json_t *list) {
        int64_t sum = 0;

        for (size_t i = 0; i < json_array_size(list); i++)
                sum += json_int(json_array_get(list, i), "seconds");
        return sum;
}
