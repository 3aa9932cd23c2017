#include "agent/cli/common/reporter.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/jread.h"
#include "agent/base/common/progress.h"
#include "agent/base/common/time_text.h"

enum { REPEAT_S = 30 };
/* A longer reason is an instruction or an error. It must not be cut off, so a terminal keeps it. */
enum { SHORT_REASON = 80 };

void reporter_clear(struct reporter *r) {
        if (*r->drawn)
                fputs(PROGRESS_ERASE, r->out);
        *r->drawn = '\0';
        fflush(r->out);
}

void reporter_event(struct reporter *r, const char *event, json_t *o) {
        char text[TIME_TEXT_SIZE];
        struct timespec now;
        CLEANUP(jread_decref) json_t *line = NULL;

        clock_gettime(CLOCK_REALTIME, &now);
        line = json_pack("{s:s, s:s}", "event", event, "time", time_text(now, text));
        if (r->json && json_object_update(line, o) == 0) {
                json_dumpf(line, r->out, JSON_COMPACT | JSON_ENSURE_ASCII);
                fputc('\n', r->out);
        }
        json_decref(o);
        reporter_clear(r);
}

void reporter_say(struct reporter *r, const char *event, const char *fmt, ...) {
        char text[2 * STEP_TEXT];
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        clean_blank(text);
        reporter_event(r, event, json_pack("{s:s}", "message", text));
        if (!r->json)
                fprintf(r->out, "%s\n", text);
        fflush(r->out);
}

static const char *node_of(const json_t *step) {
        return *json_text(step, "node") ? json_text(step, "node") : "all masters";
}

void reporter_steps(struct reporter *r, json_t *steps, const char *excluded) {
        int64_t seconds = step_list_seconds(steps);
        size_t i, n = json_array_size(steps);
        char time[STEP_TIME];
        const json_t *step;
        int width = 0;

        reporter_event(r, "steps", json_pack("{s:O, s:I}", "list", steps, "seconds", (json_int_t)seconds));
        if (r->json || n == 0)
                return;
        fprintf(r->out, "%zu step%s, %s, not counting %s:\n", n, n == 1 ? "" : "s",
                step_time_text(seconds, time), excluded);
        json_array_foreach(steps, i, step) {
                if ((int)strlen(node_of(step)) > width)
                        width = (int)strlen(node_of(step));
        }
        json_array_foreach(steps, i, step) {
                clean_line(r->out, "%3lld. %-*s  %s", (long long)json_int(step, "step"), width, node_of(step),
                           json_text(step, "task"));
        }
        fflush(r->out);
}

/* Cuts the line to one row, because a carriage return cannot undo a wrap. */
static void draw(struct reporter *r, char *line, size_t columns) {
        if (strlen(line) >= columns) {
                line[columns - 1] = '\0';
                clean_blank(line);
        }
        if (!strcmp(line, r->drawn))
                return;
        snprintf(r->drawn, sizeof r->drawn, "%s", line);
        fprintf(r->out, PROGRESS_ERASE "%s", line);
        fflush(r->out);
}

static void print_line(struct reporter *r, const struct step_progress *p) {
        char text[STEP_TEXT];

        reporter_event(r, "progress", step_progress_json(p));
        if (!r->json)
                fprintf(r->out, "%s\n", step_progress_text(p, text));
        fflush(r->out);
        r->repeat = wait_begin(REPEAT_S * UINT64_C(1000000), 0);
}

void reporter_progress(struct reporter *r, const struct step_progress *p) {
        size_t columns = r->json ? 0 : progress_columns(r->out);
        bool new_step = p->step != r->last.step || strcmp(p->task, r->last.task) != 0;
        bool new_reason = *p->waiting && (new_step || strcmp(p->waiting, r->last.waiting) != 0);
        bool is_long = strlen(p->waiting) > SHORT_REASON;
        char text[STEP_TEXT];

        if (p->step == 0)
                return;
        if (new_step) { /* the steps that have begun stay visible on a terminal too */
                r->last = *p;
                *r->last.waiting = '\0';
                print_line(r, &r->last);
        }
        /* Between two components a master reports no reason for a moment, which is not worth a line. */
        if (columns ? new_reason && is_long : new_reason || (wait_is_over(&r->repeat) && !is_long))
                print_line(r, p);
        if (*p->waiting)
                r->last = *p;
        if (columns && *p->waiting) {
                step_progress_text(p, text);
                draw(r, text, columns);
        }
}
