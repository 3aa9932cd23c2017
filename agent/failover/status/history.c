#include "agent/failover/status/history.h"
#include "agent/base/common/clean.h"

void history_add(struct history *h, struct timespec wall, const char *what, const char *from, const char *to,
                 const char *reason) {
        struct history_event *e = &h->v[h->n++ % HISTORY_SIZE];

        e->wall = wall;
        snprintf(e->what, sizeof e->what, "%s", what);
        snprintf(e->from, sizeof e->from, "%s", from);
        snprintf(e->to, sizeof e->to, "%s", to);
        snprintf(e->reason, sizeof e->reason, "%s", reason);
        clean_blank(e->reason); /* the truncation may have split a character, which JSON cannot store */
}

size_t history_count(const struct history *h) {
        return h->n < HISTORY_SIZE ? (size_t)h->n : HISTORY_SIZE;
}

const struct history_event *history_at(const struct history *h, size_t i) {
        return &h->v[(h->n - history_count(h) + i) % HISTORY_SIZE];
}
