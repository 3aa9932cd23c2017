#include "agent/lifecycle/rollout/core/finding.h"
#include "agent/base/common/clean.h"
#include "agent/base/common/scrub.h"

const char *const finding_levels[] = { "note", "warning", "error" };

char *finding_clean(char *text) {
        for (char *line = text, *end; line; line = end ? end + 1 : NULL) {
                if ((end = strchr(line, '\n')))
                        *end = '\0';
                clean_blank(line);
                if (end)
                        *end = '\n';
        }
        return text;
}

json_t *finding_string(const char *text) {
        CLEANUP(freep) char *copy = strdup(text);

        return json_string(finding_clean(copy));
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
        one = json_pack("{s:s, s:o}", "level", finding_levels[level], "text",
                        finding_string(shown ? shown : "out of memory"));
        for (size_t i = 0; i < json_array_size(list); i++)
                if (json_equal(json_array_get(list, i), one))
                        return;
        json_array_append(list, one);
}

void finding_add_error(json_t *list, const struct error *e) {
        finding_add(list, FINDING_ERROR, "%s%s%s", e->file, *e->file ? ": " : "", e->message);
}

const char *finding_next(const json_t *list, enum finding_level level, size_t *at) {
        for (const json_t *one; (one = json_array_get(list, (*at)++));)
                if (!strcmp(json_text(one, "level"), finding_levels[level]))
                        return json_text(one, "text");
        return NULL;
}

const char *finding_first_error(const json_t *list) {
        return finding_next(list, FINDING_ERROR, &(size_t){ 0 });
}
