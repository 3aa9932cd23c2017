#include "agent/failover/status/events_file.h"
#include "agent/base/common/jread.h"
#include "agent/base/util/file.h"
#include "agent/base/util/macros.h"
#include <errno.h>
#include <limits.h>

constexpr int64_t TIME_MAX_MS = INT64_C(1) << 46; /* in the year 4199 */
#define TIME(field, member) JFIELD_INT((field), &(member), 0, TIME_MAX_MS)

char *events_render(const struct history *h, const struct timeline *t, int64_t now_ms) {
        json_t *events = json_array(), *changes = json_array();
        CLEANUP(jread_decref) json_t *o = NULL;

        for (size_t i = 0; i < history_count(h); i++) {
                const struct history_event *e = history_at(h, i);

                json_array_append_new(events,
                                      json_pack("{s:I, s:s, s:s, s:s, s:s}", "time",
                                                (json_int_t)e->wall.tv_sec * 1000 + e->wall.tv_nsec / 1000000,
                                                "what", e->what, "from", e->from, "to", e->to, "reason",
                                                e->reason));
        }
        for (const struct timeline_change *c = t->v; c < t->v + t->n; c++)
                json_array_append_new(changes, json_pack("{s:i, s:I, s:I, s:s, s:s, s:s}", "kind",
                                                         (int)c->kind, "time", (json_int_t)c->at_ms, "since",
                                                         (json_int_t)c->since_ms, "subject", c->subject,
                                                         "value", c->value, "reason", c->reason));
        o = json_pack("{s:I, s:o, s:o}", "written", (json_int_t)now_ms, "events", events, "timeline",
                      changes);
        return o ? json_dumps(o, JSON_COMPACT) : NULL;
}

static void read_event(const json_t *o, struct history *h) {
        struct history_event e;
        int64_t ms;
        const struct jread_field fields[] = {
                TIME("time", ms),          JFIELD_STRING("what", e.what),     JFIELD_STRING("from", e.from),
                JFIELD_STRING("to", e.to), JFIELD_STRING("reason", e.reason), { 0 },
        };

        if (jread_object(o, fields, NULL) == 0)
                history_add(h, (struct timespec){ ms / 1000, ms % 1000 * 1000000 }, e.what, e.from, e.to,
                            e.reason);
}

static void read_change(const json_t *o, struct timeline *t) {
        struct timeline_change c = { 0 };
        int64_t kind;
        const struct jread_field fields[] = {
                JFIELD_INT("kind", &kind, 0, TIMELINE_KINDS - 1),
                TIME("time", c.at_ms),
                TIME("since", c.since_ms),
                JFIELD_STRING("subject", c.subject),
                JFIELD_STRING("value", c.value),
                JFIELD_STRING("reason", c.reason),
                { 0 },
        };

        if (jread_object(o, fields, NULL) < 0)
                return;
        c.kind = (enum timeline_kind)kind;
        timeline_add(t, &c);
}

int events_parse(const char *text, size_t size, struct history *h, struct timeline *t) {
        CLEANUP(jread_decref) json_t *o = jread_parse(text, size);
        struct timeline_change gap = { .kind = TIMELINE_GAP };
        json_t *events, *changes;
        const struct jread_field fields[] = {
                TIME("written", gap.at_ms),
                JFIELD_ARRAY("events", &events, EVENTS_FILE_MAX),
                JFIELD_ARRAY("timeline", &changes, EVENTS_FILE_MAX),
                { 0 },
        };
        int r = jread_object(o, fields, NULL);

        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(events); i++)
                read_event(json_array_get(events, i), h);
        for (size_t i = 0; i < json_array_size(changes); i++)
                read_change(json_array_get(changes, i), t);
        if (t->n && t->v[t->n - 1].kind != TIMELINE_GAP)
                timeline_add(t, &gap);
        return 0;
}

static int path_of(const char *dir, const char *suffix, char out[PATH_MAX]) {
        return snprintf(out, PATH_MAX, "%s/" EVENTS_FILE "%s", dir, suffix) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

int events_store(const char *dir, const struct history *h, const struct timeline *t, int64_t now_ms) {
        CLEANUP(freep) char *text = events_render(h, t, now_ms);
        char path[PATH_MAX], temporary[PATH_MAX];
        bool written;
        FILE *f;
        int r;

        if (!text)
                return -ENOMEM;
        if ((r = path_of(dir, "", path)) < 0 || (r = path_of(dir, ".new", temporary)) < 0)
                return r;
        (void)unlink(temporary); /* of a killed agent */
        if (!(f = fopen(temporary, "wxe")))
                return -errno;
        written = fputs(text, f) >= 0;
        if (fclose(f) == 0 && written && rename(temporary, path) == 0)
                return 0;
        r = -errno;
        (void)unlink(temporary);
        return r;
}

int events_load(const char *dir, struct history *h, struct timeline *t) {
        CLEANUP(freep) char *text = NULL;
        char path[PATH_MAX];
        size_t size;
        int r;

        if ((r = path_of(dir, "", path)) < 0 || (r = file_read(path, EVENTS_FILE_MAX, &text, &size)) < 0)
                return r;
        return events_parse(text, size, h, t);
}
