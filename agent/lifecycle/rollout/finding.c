#include "agent/lifecycle/rollout/finding.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/scrub.h"

static const char *const levels[] = { "note", "warning", "error" };

json_t *finding_string(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);

        for (char *line = copy, *end; line; line = end ? end + 1 : NULL) {
                if ((end = strchr(line, '\n')))
                        *end = '\0';
                clean_blank(line);
                if (end)
                        *end = '\n';
        }
        return copy ? json_string(copy) : NULL;
}

void finding_add(json_t *list, enum finding_level level, const char *fmt, ...) {
        CLEANUP(jread_decref) json_t *one = NULL;
        CLEANUP(freep) char *shown = NULL;
        char text[2 * PATH_MAX];
        size_t size;
        va_list ap;

        va_start(ap, fmt);
        vsnprintf(text, sizeof text, fmt, ap);
        va_end(ap);
        if (scrub(text, strlen(text), &shown, &size) < 0)
                shown = NULL;
        one = json_pack("{s:s, s:o}", "level", levels[level], "text",
                        finding_string(shown ? shown : "out of memory"));
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_equal(json_array_get(list, i), one))
                        return;
        json_array_append(list, one);
}

void finding_add_error(json_t *list, const struct error *e) {
        finding_add(list, FINDING_ERROR, "%s%s%s", e->file, *e->file ? ": " : "", e->message);
}

const char *finding_first_error(const json_t *list) {
        for (size_t i = 0; i < json_array_size(list); i++)
                if (!strcmp(json_text(json_array_get(list, i), "level"), levels[FINDING_ERROR]))
                        return json_text(json_array_get(list, i), "text");
        return NULL;
}
