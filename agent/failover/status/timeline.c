#include "agent/failover/status/timeline.h"
#include "agent/base/common/clean.h"

static bool is_about(const struct timeline_change *c, enum timeline_kind kind, const char *subject) {
        return c->kind == kind && !strncmp(c->subject, subject, sizeof c->subject - 1);
}

const struct timeline_change *timeline_end(const struct timeline *t, const struct timeline_change *c) {
        for (const struct timeline_change *later = c + 1; later < t->v + t->n; later++)
                if (later->kind == TIMELINE_GAP || is_about(later, c->kind, c->subject))
                        return later;
        return NULL;
}

/* A gap ends every change before it, so the gap is dropped only after all of them. */
static void drop_one(struct timeline *t) {
        size_t i = 0;

        while (i < t->n && t->v[i].kind != TIMELINE_GAP && !timeline_end(t, &t->v[i]))
                i++;
        if (i == t->n)
                i = 0;
        memmove(&t->v[i], &t->v[i + 1], (--t->n - i) * sizeof *t->v);
}

struct timeline_change *timeline_add(struct timeline *t, const struct timeline_change *change) {
        if (t->n == TIMELINE_SIZE)
                drop_one(t);
        t->edits++;
        t->v[t->n] = *change;
        return &t->v[t->n++];
}

const struct timeline_change *timeline_current(const struct timeline *t, enum timeline_kind kind,
                                               const char *subject) {
        for (size_t i = t->n; i-- > 0 && t->v[i].kind != TIMELINE_GAP;)
                if (is_about(&t->v[i], kind, subject))
                        return &t->v[i];
        return NULL;
}

struct timeline_change *timeline_set(struct timeline *t, enum timeline_kind kind, const char *subject,
                                     const char *value, int64_t now_ms) {
        struct timeline_change change = { .kind = kind, .at_ms = now_ms };
        const struct timeline_change *current;

        snprintf(change.subject, sizeof change.subject, "%s", subject);
        snprintf(change.value, sizeof change.value, "%s", value);
        clean_blank(change.subject);
        clean_blank(change.value);
        current = timeline_current(t, kind, change.subject);
        if (current && !strcmp(current->value, change.value))
                return &t->v[current - t->v];
        return timeline_add(t, &change);
}

const struct timeline_change *timeline_previous_owner(const struct timeline *t,
                                                      const struct timeline_change *c) {
        for (size_t i = (size_t)(c - t->v); i-- > 0;)
                if (is_about(&t->v[i], TIMELINE_OWNER, c->subject) && *t->v[i].value)
                        return &t->v[i];
        return NULL;
}
